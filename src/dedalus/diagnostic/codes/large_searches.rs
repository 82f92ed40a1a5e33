//! Codes `062` to `064`: searches on several machines, checkpoints, and which questions a command
//! answers.

use super::{Code, Entry};

table! {
    MALFORMED_CLUSTER = "E0620", "invalid options for a distributed search",
        "The processes that share a search are numbered from 0. Start all of them with the same `--processes` and\n\
         `--workers`. `--hostfile` names a file with one address, `machine:port`, on each line, in the order of\n\
         the processes. Without it, the addresses are `localhost:2101`, `localhost:2102` and so on.\n\n\
         wrong: watershed check --processes 2 --rank 2 program.ded\n\
         right: watershed check --processes 2 --rank 1 program.ded";
    NOT_CONNECTED = "E0621", "processes that cannot connect",
        "Each process listens at its own address and connects to the processes before it. Either an address is in\n\
         use or cannot be reached, or another process was not started in time, or the processes were started with\n\
         different programs, options or versions of watershed. All processes need the same files and options,\n\
         except `--rank` and limits.\n\n\
         wrong: watershed check --processes 2 --rank 0 one.ded   and   … --rank 1 other.ded\n\
         right: watershed check --processes 2 --rank 0 one.ded   and   … --rank 1 one.ded";
    PROCESS_ZERO_LOST = "E0622", "a lost connection to process 0",
        "Process 0 prints the answer, and the other processes work for it. Process 0 ended early, or the\n\
         connection broke, so this process has nothing left to do. If process 0 is still running, it continues\n\
         alone.\n\n\
         wrong: process 0 is killed while process 1 works for it\n\
         right: start all processes again";
    CHECKPOINT_REFUSED = "E0630", "a checkpoint from which a search cannot resume",
        "A search resumes from the file after `--checkpoint` only if the file is unaltered and was written by the same \
         build\n\
         of watershed for the same program, with the same options apart from limits, threads and output format. \
         Otherwise\n\
         use another file, or delete this one to start over. A search that is shared among workers or processes is not \
         saved.\n\n\
         wrong: watershed check --checkpoint other.ckpt program.ded\n\
         right: watershed check --checkpoint program.ckpt program.ded";
    PROCESSES_LOST = "W0620", "other processes were lost during the search",
        "A process ended, or a connection broke. The states of that process exist nowhere else, so the search\n\
         ends with `bound:process`. A verdict that was already known is still printed.\n\n\
         wrong: process 1 is killed during the search\n\
         right: all processes run until process 0 has answered";
    NOT_DISTRIBUTED = "W0621", "a search that cannot be distributed",
        "Only the optimized searches store their states in other processes. The reference search runs in process 0\n\
         alone. It is used with `--no-reduction`, for fair runs with `drift`, and if copies of resent messages have\n\
         to be counted. The answer is the same as in one process.\n\n\
         wrong: watershed check --processes 2 --no-reduction program.ded\n\
         right: watershed check --processes 2 program.ded";
    CHECKPOINT_NOT_WRITTEN = "W0630", "a checkpoint that cannot be written",
        "The search continues and its answer is the same, but it is not saved. The directory after `--checkpoint`\n\
         does not exist, watershed has no permission to write there, or the disk is full.\n\n\
         wrong: watershed check --checkpoint no/such/directory/c program.ded\n\
         right: watershed check --checkpoint program.ckpt program.ded";
    NO_SUCH_PROPERTY = "E0640", "`--property` names no property of the program",
        "`--property` selects properties by the name of their relation, or by their whole declaration, such as\n\
         `never two` or `key log`. The program has no property with this name.\n\n\
         wrong: watershed check --property tow p.ded   where p.ded has `never two;`\n\
         right: watershed check --property two p.ded";
    PROPERTIES_UNCHECKED = "W0641", "properties that this command does not check",
        "Properties are about the steps of runs. The stratified model is not a run, so `run --semantics stratified`\n\
         says nothing about them. Neither does `faults`, whose specification is `pre` and `post`.\n\n\
         wrong: watershed run --semantics stratified p.ded   to test `never two;`\n\
         right: watershed check p.ded";
}
