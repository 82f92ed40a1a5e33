//! Tests the quotas with which random campaigns show that their cases were useful.

use support::seeds::Share;

#[test]
fn quotas_are_exact_for_fixed_seeds() {
    let of_200 = |found| Share { what: "", found, total: 200, is_exact: true };
    assert!(of_200(49).is_below(1, 4) && !of_200(50).is_below(1, 4));
    assert!(of_200(51).is_above(1, 4) && !of_200(50).is_above(1, 4));
}

#[test]
fn quotas_for_other_seeds_forgive_chance_but_not_a_useless_campaign() {
    let share = |found, total| Share { what: "", found, total, is_exact: false };
    assert!(
        !share(0, 6).is_below(1, 4)
            && !share(30, 200).is_below(1, 4)
            && !share(200, 200).is_below(1, 4)
    );
    assert!(
        share(0, 80).is_below(1, 4)
            && share(5, 200).is_below(1, 4)
            && share(3_000, 20_000).is_below(1, 4)
    );
    assert!(!share(2, 64).is_above(3, 100) && !share(0, 20_000).is_above(3, 100));
    assert!(share(16, 64).is_above(3, 100) && share(1_200, 20_000).is_above(3, 100));
}
