//! The diagnostic codes of searches on several machines (`062x`).
//!
//! [`dedalus::diagnostic::codes`] explains how to add one.

dedalus::define_codes! {
    pub(crate) const ENTRIES;

    MALFORMED_CLUSTER = "E0620", "invalid options for a distributed search",
        "The processes that share a search are numbered from 0. \
         Start all of them with the same `--processes` and\n\
         `--workers`. `--hostfile` names a file with one address, \
         `machine:port`, on each line, in the order of\n\
         the processes. Without it, the addresses are `localhost:2101`, \
         `localhost:2102` and so on.\n\n\
         wrong: watershed check --processes 2 --rank 2 program.ded\n\
         right: watershed check --processes 2 --rank 1 program.ded";

    NOT_CONNECTED = "E0621", "processes that cannot connect",
        "Each process listens at its own address and connects to the \
         processes before it. Either an address is in\n\
         use or cannot be reached, or another process was not started in time, \
         or the processes were started with\n\
         different programs, options or versions of watershed. \
         All processes need the same files and options,\n\
         except `--rank` and limits.\n\n\
         wrong: watershed check --processes 2 --rank 0 one.ded   and   … --rank 1 other.ded\n\
         right: watershed check --processes 2 --rank 0 one.ded   and   … --rank 1 one.ded";

    PROCESS_ZERO_LOST = "E0622", "a lost connection to process 0",
        "Process 0 prints the answer, and the other processes work for it. \
         Process 0 ended early, or the\n\
         connection broke, so this process has nothing left to do. \
         If process 0 is still running, it continues\n\
         alone.\n\n\
         wrong: process 0 is killed while process 1 works for it\n\
         right: start all processes again";

    PROCESSES_LOST = "W0620", "other processes were lost during the search",
        "A process ended, or a connection broke. \
         The states of that process exist nowhere else, so the search\n\
         ends with `bound:process`. A verdict that was already known is still printed.\n\n\
         wrong: process 1 is killed during the search\n\
         right: all processes run until process 0 has answered";

    NOT_DISTRIBUTED = "W0621", "a search that cannot be distributed",
        "Only the optimized searches store their states in other processes. \
         The reference search runs in process 0\n\
         alone. It is used with `--no-reduction`, for fair runs with `drift`, \
         and if copies of resent messages have\n\
         to be counted. The answer is the same as in one process.\n\n\
         wrong: watershed check --processes 2 --no-reduction program.ded\n\
         right: watershed check --processes 2 program.ded",
        remark;
}
