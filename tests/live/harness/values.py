"""Random values for the rows of pg_settings."""

# pg_settings does not say which strings are valid. Other settings of that type are not drawn.
STRINGS = {
    "application_name": ["batch"],
    "archive_command": ["", "true", "false", "pgbackrest --stanza=demo --log-level-console=info archive-push %p"],
    "archive_library": ["basic_archive"],
    "DateStyle": ["ISO, DMY", "German"],
    "default_text_search_config": ["pg_catalog.simple"],
    "lc_monetary": ["C"],
    "local_preload_libraries": ["auto_explain"],
    "log_line_prefix": ["%m %u@%d ", ""],
    "search_path": ["public", "app"],
    "session_preload_libraries": ["auto_explain", "not_installed"],
    "shared_preload_libraries": ["pg_stat_statements", "not_installed"],
    "synchronous_standby_names": ["*", "retired"],
    "TimeZone": ["Asia/Tokyo", "Europe/Berlin"],
}


def numbers(row):
    """The minimum, and values near the present one. The maximum could exhaust the machine."""
    kind = int if row["vartype"] == "integer" else float
    present, low, high = (kind(row[column]) for column in ("setting", "min_val", "max_val"))
    near = [present * factor for factor in (0.1, 0.5, 2, 10)] if present > 0 else [1, 100, 10_000]
    return [str(value) for value in sorted({kind(min(max(value, low), high)) for value in [low, *near]} - {present})]


def alternatives(row):
    if row["vartype"] in ("integer", "real"):
        return numbers(row)
    values = {"bool": ["on", "off"], "enum": row["enumvals"], "string": STRINGS.get(row["name"], [])}[row["vartype"]]
    # While archive_mode is off, archive_command shows "(disabled)". Only reset_val has its configured value.
    return [value for value in values if value not in (row["setting"], row["reset_val"])]
