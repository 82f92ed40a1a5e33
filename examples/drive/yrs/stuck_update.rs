//! Shows without Watershed that the order of three updates can matter.

use yrs::updates::decoder::Decode as _;
use yrs::{Doc, Map as _, Transact as _, Update};

fn put(document: &Doc, key: &str, value: &str) -> Vec<u8> {
    let map = document.get_or_insert_map("map");
    let mut transaction = document.transact_mut();
    map.insert(&mut transaction, key, value);
    transaction.encode_update_v1()
}

fn apply(document: &Doc, update: &[u8]) {
    let update = Update::decode_v1(update).expect("an update of Yrs");
    document.transact_mut().apply_update(update).expect("a valid update");
}

/// Returns the value of `b` at a new replica that gets these updates.
fn read_after(updates: [&[u8]; 3]) -> Option<String> {
    let reader = Doc::with_client_id(3);
    let map = reader.get_or_insert_map("map");
    for update in updates {
        apply(&reader, update);
    }
    map.get(&reader.transact(), "b")?.cast().ok()
}

#[test]
fn an_update_stays_pending_after_its_dependency_has_arrived() {
    let [one, two] = [1, 2].map(Doc::with_client_id);
    let old = put(&two, "b", "old");
    let unrelated = put(&two, "a", "other");
    apply(&one, &old);
    let new = put(&one, "b", "new");

    assert_eq!(read_after([&old, &unrelated, &new]).as_deref(), Some("new"));
    // This should be "new" as well.
    assert_eq!(read_after([&unrelated, &new, &old]), None);
}
