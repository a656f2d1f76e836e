//! Over the bad example of every rule: no command states a guarantee that a finding voids.

use std::collections::BTreeMap;

use patrolint::{AnalysisError, Detail, Look};
use patrolint_answer::format::Format;
use patrolint_answer::overview;
use patrolint_answer::verdict::codes::Exit;
use patrolint_decision::api::{Kind, Request};
use patrolint_decision::prediction::event::Event;
use patrolint_decision::prediction::{Question, Via};
use patrolint_incidents::loading;
use patrolint_lint::analysis::Analysis;
use patrolint_lint::pages::example::examples;
use patrolint_lint::pages::registry::Registry;
use patrolint_model::guarantee::Guarantee;
use patrolint_model::problem::VoidedGuarantee;
use patrolint_output::prediction;
use patrolint_output::report::Report;
use patrolint_output::selection::covered;
use patrolint_plans::plan::action::Verb;
use patrolint_plans::plan::goal::Goal;
use patrolint_plans::planner::plan_maintenance;

/// The text of an answer whose exit code is 0.
fn green(analysis: &Analysis, report: Result<Report<'_>, AnalysisError>) -> Option<String> {
    let covered = covered(analysis, report.ok()?);
    let mut text = Vec::new();
    covered.write(Format::Text, Look::new(false, Some(10_000)), Detail::Full, &mut text).expect("it has a text");
    let text = String::from_utf8(text).expect("it is UTF-8").split_whitespace().collect::<Vec<_>>().join(" ");
    (covered.assessment().exit(None) == Exit::Clean).then_some(text)
}

/// The green answers that state this guarantee.
fn claims(analysis: &Analysis, voided: &VoidedGuarantee) -> Vec<String> {
    let predict = |question| {
        green(analysis, analysis.predict(&question).map(|it| Report::Prediction(Box::new(prediction::Report::new(it)))))
    };
    let quorum = |required| {
        let report = analysis.quorum().map(|mut report| {
            report.required = required;
            Report::Quorum(Box::new(report))
        });
        green(analysis, report)
    };
    let plan = |goal| green(analysis, plan_maintenance(analysis, &goal).map(|it| Report::Plan(Box::new(it))));
    let with = |answer: Option<String>, claim: &str| answer.filter(|text| text.contains(claim));
    let member = voided.member.clone();
    let claims = match voided.guarantee {
        Guarantee::Writes | Guarantee::Health => {
            let state = green(analysis, Ok(Report::Overview(overview::Report(analysis.overview()))));
            vec![quorum(None), state, plan(Goal::Reboot(Vec::new()))]
        }
        Guarantee::NoDataLoss => {
            vec![with(predict(Question::crash()), "Data loss None"), with(quorum(None), "Data loss None")]
        }
        Guarantee::AutomaticFailover => vec![
            predict(Question::crash()),
            quorum(Some(1)),
            with(plan(Goal::Reboot(Vec::new())), "tolerates one more failure"),
        ],
        Guarantee::Candidate => {
            let request = Request { candidate: member.clone(), ..Request::default() };
            let leader = analysis.predict(&Question::crash()).ok().and_then(|it| it.leader);
            let steps = plan_maintenance(analysis, &Goal::Reboot(leader.into_iter().collect()))
                .ok()
                .filter(|it| it.plan.obstacle.is_none());
            let mut switchovers =
                steps.into_iter().flat_map(|it| it.plan.steps).filter(|it| it.action.verb == Verb::Switchover);
            let chosen = switchovers.next().filter(|it| voided.denies(Guarantee::Candidate, &it.action.value));
            vec![
                predict(Question::Change { kind: Kind::Switchover, request, via: Via::Ctl }),
                chosen.map(|step| format!("{:?}", step.action)),
            ]
        }
        Guarantee::Restart => {
            vec![
                plan(Goal::Reboot(member.into_iter().collect()))
                    .filter(|text| voided.is_error || !text.contains(&voided.code)),
            ]
        }
        Guarantee::PatroniStart | Guarantee::Boot | Guarantee::Shutdown => {
            vec![plan(Goal::Reboot(member.into_iter().collect()))]
        }
        Guarantee::DcsRestart => vec![plan(Goal::Dcs)],
        Guarantee::Absence => vec![plan(Goal::Reboot(member.into_iter().collect())), quorum(Some(1))],
        Guarantee::Failsafe => {
            vec![predict(Question::Event { event: Event::DcsOutage { seconds: Some(600) }, nodes: Vec::new() })]
        }
        guarantee => panic!("{guarantee:?} has no test"),
    };
    claims.into_iter().flatten().collect()
}

#[test]
fn no_command_states_what_a_finding_voids() {
    let (mut tried, mut wrong): (BTreeMap<Guarantee, usize>, Vec<String>) = Default::default();
    for rule in Registry::builtin().rules() {
        for example in examples(rule.markdown()).into_iter().filter(|example| example.is_bad) {
            let analysis = loading::analyse(example.snapshot(), example.given);
            let voided = analysis.check().voided;
            assert_eq!(voided, analysis.voided(), "{}: check and the other commands disagree", rule.code());
            for voided in &voided {
                *tried.entry(voided.guarantee).or_default() += 1;
                let claims = claims(&analysis, voided).into_iter();
                wrong.extend(claims.map(|text| {
                    format!("example of {}, {} voids {:?}: {text}", rule.code(), voided.code, voided.guarantee)
                }));
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n\n"));
    assert!(7 <= tried.len(), "a guarantee is voided by no example: {tried:?}");
}
