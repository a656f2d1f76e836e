//! The levels of log messages, in the words of each program and language.

/// How severe a message is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, strum::VariantNames)]
#[strum(serialize_all = "lowercase")]
pub enum LogLevel {
    /// `DEBUG` and `TRACE`.
    Debug,
    /// `INFO`, `NOTICE`, and PostgreSQL's `LOG`.
    Info,
    /// `WARNING`
    Warning,
    /// `ERROR`
    Error,
    /// `FATAL`, and Python's `CRITICAL`.
    Fatal,
    /// `PANIC`
    Panic,
}

/// A line of PostgreSQL that belongs to the message before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Supplement {
    /// `DETAIL`, `HINT` or `CONTEXT`.
    Detail,
    /// `STATEMENT` or `QUERY`. Its text is never kept.
    Statement,
    /// `LOCATION`, the place in PostgreSQL's source.
    Location,
}

/// What a word in the head of a line stands for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Marker {
    /// A level that several programs use.
    Shared(LogLevel),
    /// A level that only PostgreSQL uses.
    Postgres(LogLevel),
    Supplement(Supplement),
}

impl LogLevel {
    /// Its name in JSON.
    pub fn name(self) -> &'static str {
        <Self as strum::VariantNames>::VARIANTS[self as usize]
    }

    /// Whether a word marks a level or a DETAIL in some language.
    pub fn is_word(word: &str) -> bool {
        Marker::named(word).is_some()
    }

    /// Reads the level of a structured record, in any case.
    pub fn named(name: &str) -> Option<Self> {
        match Marker::named(&name.to_uppercase())? {
            Marker::Shared(level) | Marker::Postgres(level) => Some(level),
            Marker::Supplement(_) => None,
        }
    }

    /// Reads the letter that etcd before 3.5 and klog write.
    pub(super) fn of_letter(letter: u8) -> Option<Self> {
        Some(match letter {
            b'D' | b'T' => Self::Debug,
            b'I' | b'N' => Self::Info,
            b'W' => Self::Warning,
            b'E' => Self::Error,
            b'C' | b'F' => Self::Fatal,
            _ => return None,
        })
    }
}

impl Marker {
    /// Source of the translations: PostgreSQL 13 to 18, `src/backend/po`.
    #[rustfmt::skip]
    pub(super) fn named(word: &str) -> Option<Self> {
        use LogLevel::{Debug, Error, Fatal, Info, Panic, Warning};
        Some(match word {
            "INFO" => Self::Shared(Info),
            "DEBUG" | "TRACE" | "DEBUG1" | "DEBUG2" | "DEBUG3" | "DEBUG4" | "DEBUG5" => Self::Shared(Debug),
            "WARNING" | "WARN" => Self::Shared(Warning),
            "ERROR" | "ERR" => Self::Shared(Error),
            "CRITICAL" | "FATAL" => Self::Shared(Fatal),
            "ОТЛАДКА" | "НАЛАГОДЖЕННЯ" | "调试" | "디버그" | "DEPURAÇÃO" => Self::Postgres(Debug),
            "LOG" | "NOTICE" | "HINWEIS" | "NOTIFICA" | "LOGG" | "NOTIS" | "NOTA" | "DZIENNIK" | "UWAGA" | "СООБЩЕНИЕ"
            | "ИНФОРМАЦИЯ" | "ЗАМЕЧАНИЕ" | "ЗАПИСУВАННЯ" | "ПОВІДОМЛЕННЯ" | "日志" | "信息" | "注意" | "日誌" | "로그" | "알림"
                => Self::Postgres(Info),
            "WARNUNG" | "ATTENTION" | "ATTENZIONE" | "VARNING" | "AVISO" | "UYARI" | "OSTRZEŻENIE" | "ПРЕДУПРЕЖДЕНИЕ"
            | "ПОПЕРЕДЖЕННЯ" | "警告" | "경고" => Self::Postgres(Warning),
            "FEHLER" | "ERREUR" | "ERRORE" | "ERRO" | "FEL" | "HATA" | "BŁĄD" | "ОШИБКА" | "ПОМИЛКА" | "错误" | "錯誤" | "오류"
                => Self::Postgres(Error),
            "FATALE" | "FATALT" | "KATASTROFALNY" | "ВАЖНО" | "ФАТАЛЬНО" | "致命错误" | "致命錯誤" | "치명적오류"
                => Self::Postgres(Fatal),
            "PANIC" | "PANIK" | "PANICO" | "PÂNICO" | "PANIKA" | "ПАНИКА" | "ПАНІКА" | "比致命错误还过分的错误" | "灾难性错误" | "손상"
                => Self::Postgres(Panic),
            "DETAIL" | "HINT" | "CONTEXT" | "TIPP" | "ZUSAMMENHANG" | "DETALLE" | "SUGERENCIA" | "CONTEXTO" | "DÉTAIL" | "ASTUCE"
            | "CONTEXTE" | "DETTAGLI" | "SUGGERIMENTO" | "CONTESTO" | "DETALJ" | "TIPS" | "KONTEXT" | "DETALHE" | "DICA"
            | "SZCZEGÓŁY" | "PODPOWIEDŹ" | "KONTEKST" | "ПОДРОБНОСТИ" | "ПОДСКАЗКА" | "КОНТЕКСТ" | "ВІДОМОСТІ" | "УКАЗІВКА"
            | "詳細" | "ヒント" | "文脈" | "详细信息" | "详情" | "詳情" | "提示" | "上下文" | "상세정보" | "힌트" | "내용"
                => Self::Supplement(Supplement::Detail),
            "STATEMENT" | "QUERY" | "ANWEISUNG" | "ANFRAGE" | "SENTENCIA" | "CONSULTA" | "INSTRUCTION" | "REQUÊTE" | "ISTRUZIONE"
            | "SATS" | "FRÅGA" | "COMANDO" | "WYRAŻENIE" | "ZAPYTANIE" | "ОПЕРАТОР" | "ЗАПРОС" | "ІНСТРУКЦІЯ" | "ЗАПИТ" | "文"
            | "問い合わせ" | "语句" | "查询" | "陳述式" | "구문" | "쿼리" => Self::Supplement(Supplement::Statement),
            "LOCATION" | "BACKTRACE" | "ORT" | "UBICACIÓN" | "EMPLACEMENT" | "ПОЛОЖЕНИЕ" | "場所" | "位置"
                => Self::Supplement(Supplement::Location),
            _ => return None,
        })
    }
}
