-- Questions to the lines of a fleet:
--
--   patrolint check --fleet -o jsonl=check.jsonl captures/
--   patrolint predict crash --fleet -o jsonl=crash.jsonl captures/
--   duckdb -init deploy/duckdb/fleet.sql -c 'FROM reach'

CREATE VIEW findings AS
SELECT number, input, cluster, unnest(findings, recursive := true)
FROM read_ndjson('check.jsonl', columns = {number: 'BIGINT', input: 'TEXT', cluster: 'TEXT',
    findings: 'STRUCT(code TEXT, slug TEXT, severity TEXT, message TEXT, latent_in TEXT)[]'});

CREATE VIEW crashes AS
SELECT number, input, cluster, report ->> 'verdict' AS verdict, report ->> '$.losses.commits' AS commits,
    (report ->> '$.losses.writes_stop_seconds')::INTEGER AS seconds
FROM read_ndjson('crash.jsonl', columns = {number: 'BIGINT', input: 'TEXT', cluster: 'TEXT', report: 'JSON'});

-- Which rule hits how many clusters?
CREATE VIEW reach AS
SELECT severity, code, slug, count(DISTINCT (number, cluster)) AS clusters
FROM findings WHERE latent_in IS NULL
GROUP BY severity, code, slug ORDER BY list_position(['error', 'warning', 'note'], severity), clusters DESC, code;

-- Where does nobody take over, and what was found there?
CREATE VIEW without_failover AS
SELECT input, cluster, list(DISTINCT code ORDER BY code) FILTER (severity <> 'note') AS codes
FROM crashes LEFT JOIN findings USING (number, input, cluster) WHERE verdict = 'refused'
GROUP BY ALL ORDER BY ALL;

-- Where can a failover lose commits, and for how long do writes stop?
CREATE VIEW exposed AS
SELECT input, cluster, seconds FROM crashes WHERE commits = 'at_risk' ORDER BY seconds DESC, input;
