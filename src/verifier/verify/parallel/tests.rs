//! Tests the queue with units that wait for each other, so that no test depends on timing.

use super::*;
use search::explore::SearchProgress;
use semantics::threads::Threads;
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::SeqCst;
use std::time::Instant;

/// Work whose units call a function, after they have reported their number as progress.
struct Scripted<F>(F);

impl<F: Fn(usize, &Budget) -> &'static str + Sync> Work for Scripted<F> {
    type Unit = usize;
    type Output = &'static str;

    fn run(&self, &unit: &usize, budget: &Budget, watcher: &mut UnitWatcher) -> &'static str {
        let progress = SearchProgress { states: unit, ..SearchProgress::default() };
        watcher.send(UnitUpdate::Progress(progress));
        self.0(unit, budget)
    }

    fn request(&self, _: &usize) -> Option<UnitRequest> {
        UnitRequest::new(remote::UnitKind::Size, &())
    }

    fn read_reply(&self, _: &usize, _: &[u8]) -> Option<&'static str> {
        Some("remote")
    }
}

impl<F: Fn(&AtomicBool) -> Option<Vec<u8>> + Send + Sync> RemoteWorker for Scripted<F> {
    fn call(&self, _: Vec<u8>, cancelled: &AtomicBool) -> Option<Vec<u8>> {
        self.0(cancelled)
    }
}

fn wait_until(condition: impl Fn() -> bool) {
    let start = Instant::now();
    while !condition() {
        assert!(start.elapsed() < Duration::from_secs(60), "waited in vain");
        thread::sleep(Duration::from_millis(1));
    }
}

fn two_threads() -> Budget {
    Budget { threads: Threads::new(2.try_into().expect("not 0")), ..Budget::default() }
}

/// Offers the units 0 and 1, and takes the first `count`. Each must show only its own progress.
fn take_units(
    count: usize,
    budget: &Budget,
    workers: &[Arc<dyn RemoteWorker>],
    run: impl Fn(usize, &Budget) -> &'static str + Sync,
) -> Vec<&'static str> {
    with_queue(&Scripted(run), budget, workers, |queue| {
        queue.offer(0);
        queue.offer(1);
        let take = |unit| {
            queue.take(&unit, &mut |update| {
                assert!(matches!(update, UnitUpdate::Progress(shown) if shown.states == unit));
            })
        };
        (0..count).map(take).collect()
    })
}

#[test]
fn a_second_thread_works_ahead() {
    let later_runs = AtomicUsize::new(0);
    let outputs = take_units(2, &two_threads(), &[], |unit, _| {
        later_runs.fetch_add(unit, SeqCst);
        wait_until(|| later_runs.load(SeqCst) > 0);
        ["first", "second"][unit]
    });
    assert_eq!(outputs, ["first", "second"]);
    assert_eq!(later_runs.load(SeqCst), 1);
}

#[test]
fn one_thread_does_not_work_ahead() {
    let runs = AtomicUsize::new(0);
    take_units(1, &Budget::default(), &[], |_, _| {
        runs.fetch_add(1, SeqCst);
        "done"
    });
    assert_eq!(runs.load(SeqCst), 1);
}

#[test]
fn work_that_is_not_taken_is_cancelled() {
    let budget = two_threads();
    let was_cancelled = AtomicBool::new(false);
    take_units(1, &budget, &[], |unit, own_budget| {
        if unit == 1 {
            wait_until(|| own_budget.check().is_err());
            was_cancelled.store(true, SeqCst);
        }
        "done"
    });
    assert!(was_cancelled.load(SeqCst));
    assert!(budget.check().is_ok() && budget.threads.try_reserve().is_some());
}

#[test]
fn an_interrupt_reaches_the_unit() {
    let budget = Budget::default();
    take_units(1, &budget, &[], |_, own_budget| {
        budget.interrupted.store(true, SeqCst);
        wait_until(|| own_budget.check().is_err());
        "interrupted"
    });
}

#[test]
fn work_ahead_gives_up_its_memory_and_starts_over() {
    static USED: AtomicUsize = AtomicUsize::new(0);
    let budget = Budget { max_memory: 1 << 30, memory: || USED.load(SeqCst), ..two_threads() };
    let has_given_up = AtomicBool::new(false);
    let outputs = take_units(2, &budget, &[], |unit, own_budget| {
        if unit == 0 || has_given_up.load(SeqCst) {
            wait_until(|| has_given_up.load(SeqCst));
            return "complete";
        }
        USED.store(1 << 28, SeqCst);
        wait_until(|| own_budget.check().is_err());
        USED.store(0, SeqCst);
        has_given_up.store(true, SeqCst);
        "cancelled"
    });
    assert_eq!(outputs, ["complete", "complete"]);
}

#[test]
fn a_reply_replaces_local_work() {
    let worker = Arc::new(Scripted(|_: &AtomicBool| Some(Vec::new())));
    let outputs = take_units(2, &Budget::default(), &[worker], |unit, own_budget| {
        wait_until(|| unit == 0 || own_budget.check().is_err());
        "local"
    });
    assert_eq!(outputs, ["local", "remote"]);
}

#[test]
fn a_unit_runs_locally_if_its_worker_has_no_reply_or_hangs() {
    for hangs in [false, true] {
        let worker = Arc::new(Scripted(move |cancelled: &AtomicBool| {
            wait_until(|| !hangs || cancelled.load(SeqCst));
            None
        }));
        assert_eq!(take_units(2, &Budget::default(), &[worker], |_, _| "local"), ["local"; 2]);
    }
}

#[test]
fn a_program_with_a_log_is_not_self_contained() {
    use dedalus::program::rule::HeadTerm;

    let mut program = support::load::program("nodes a; p(#a, 1); q(max<X>) :- p(X);");
    assert!(program.is_self_contained());

    for term in program.rules.iter_mut().flat_map(|rule| &mut rule.head.terms) {
        if let HeadTerm::Aggregate(aggregate) = term {
            aggregate.log = Some(Arc::default());
        }
    }
    assert!(!program.is_self_contained());
}

#[test]
fn a_declared_function_is_self_contained_unless_it_calls_one_with_an_unproved_law() {
    for (inner, expected) in [("function", true), ("monotone", false)] {
        let program = support::load::program(&format!(
            "nodes a; p(#a, 1);
             {inner} capped(N: max, M): max = min(N, at(M, k));
             function outer(N) = capped(N, {{k: 2}});
             q(outer(N)) :- p(N);"
        ));
        assert_eq!(program.is_self_contained(), expected, "{inner}");
    }
}

#[test]
fn a_worker_gets_the_limits_of_process_zero_except_for_memory() {
    struct Echo;
    impl RemoteWorker for Echo {
        fn call(&self, request: Vec<u8>, _: &AtomicBool) -> Option<Vec<u8>> {
            Some(request)
        }
    }

    let ours =
        Budget { max_states: 1, max_transitions: 2, max_cases: Some(3), ..Budget::default() };
    let theirs = Budget { max_memory: 4, ..Budget::default() };
    let request = UnitRequest::new(remote::UnitKind::Size, &()).expect("a request");
    let sent = remote::call(&Echo, request, &ours).expect("an echo");

    let (_, used) = remote::read_request(&sent, &theirs).expect("a valid request");
    let limits = (used.max_states, used.max_transitions, used.max_cases, used.max_memory);
    assert_eq!(limits, (1, 2, Some(3), 4));
}
