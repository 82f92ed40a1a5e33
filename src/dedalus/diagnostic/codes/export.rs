//! Codes `11`: export to other tools.

use super::{Code, Entry};

table! {
    NOT_EXPORTED = "E1101", "a program that cannot be exported",
        "Not every program can be translated. Answer set solvers compute with 32 bits and cut strings at zero\n\
         bytes, and the translation is about asynchronous runs, in which no rule reads several nodes. Soufflé also\n\
         computes with 32 bits, needs one type for each column, and computes the ultimate model only for a\n\
         Dedalus⁺ program. There are no proof obligations for an SMT solver if a theorem gives the answer, or if\n\
         no proof applies. The message says which of these is the reason.\n\n\
         wrong: limit(#n, 4000000000);\n\
         right: limit(#n, 4000000);";
}
