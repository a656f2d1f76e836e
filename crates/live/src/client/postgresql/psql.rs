//! Runs the queries with psql in a member's pod. Operators admit the superuser on the local socket, so no password is needed.

use serde_json::Value;
use tokio_postgres::error::SqlState;

use crate::client::Pending;
use crate::client::deadline::TimeLimit;
use crate::client::pods::Pods;
use crate::client::postgresql::{APPLICATION_NAME, Database, SqlError, of_state, read_only};

/// The start of the line that follows each query. No JSON value begins like this.
const MARK: &str = "SQLSTATE ";

/// psql's exit code if it has no connection.
const NOT_CONNECTED: i32 = 2;

/// A database in a pod.
pub(crate) struct Psql<'a> {
    /// The way to the pod.
    pub pods: &'a dyn Pods,
    /// The name of the pod.
    pub pod: &'a str,
    /// The role that logs in.
    pub user: &'a str,
    /// The name of the database.
    pub database: &'a str,
    /// The longest wait for a query.
    pub limit: TimeLimit,
}

impl Database for Psql<'_> {
    fn answers<'a>(&'a self, queries: &'a [String]) -> Pending<'a, Vec<Result<Value, SqlError>>> {
        Box::pin(async move {
            match self.run(queries).await {
                Ok(output) => results(&output, queries.len()),
                Err(error) => vec![Err(error); queries.len()],
            }
        })
    }
}

impl Psql<'_> {
    async fn run(&self, queries: &[String]) -> Result<String, SqlError> {
        let transaction = |query: &String| {
            format!("BEGIN; {};\n\\echo {MARK}:SQLSTATE\nROLLBACK;\n", read_only(query, self.limit.now()))
        };
        let script = queries.iter().map(transaction).collect::<String>() + "\\quit\n";
        let [user, database] = [self.user, self.database].map(|name| name.replace('\\', "\\\\").replace('\'', "\\'"));
        let connection =
            format!("user='{user}' dbname='{database}' application_name={APPLICATION_NAME} client_encoding=UTF8");
        let output = self.pods.exec(self.pod, &["psql", "-XAtqw", "-d", &connection], &script).await;
        let output = output.map_err(|error| SqlError::Pod(error.to_string()))?;
        match output.code {
            Some(0) => Ok(String::from_utf8_lossy(&output.stdout).into_owned()),
            Some(NOT_CONNECTED) => Err(SqlError::Pod(format!("psql in the pod cannot log in as {}", self.user))),
            _ => Err(SqlError::Pod("psql cannot be run in the pod".to_owned())),
        }
    }
}

fn results(output: &str, count: usize) -> Vec<Result<Value, SqlError>> {
    let (mut results, mut text) = (Vec::new(), String::new());
    for line in output.lines() {
        let Some(state) = line.strip_prefix(MARK) else {
            text.push_str(line);
            continue;
        };
        results.push(match (state, std::mem::take(&mut text).as_str()) {
            ("00000", "") => Ok(Value::Null),
            (_, "") => Err(of_state(&SqlState::from_code(state), None)),
            (_, json) => serde_json::from_str(json).map_err(|_| SqlError::Protocol),
        });
    }
    results.resize(count, Err(SqlError::Protocol));
    results
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failed_or_missing_answer_is_an_error() {
        let found = results("1\nSQLSTATE 00000\nSQLSTATE 42501\n\nSQLSTATE 00000\n2\n", 4);
        assert_eq!(found, [Ok(1.into()), Err(SqlError::Denied), Ok(Value::Null), Err(SqlError::Protocol)]);
    }
}
