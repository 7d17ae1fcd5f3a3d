//! Turns: a firm that has had a step lets all other firms go first.

use std::collections::VecDeque;

/// Moves the items that are `own` behind all others. Both groups keep their order. O(items). Does not allocate if the queue has
/// room for twice its items.
pub(super) fn give_way<T: Copy>(queue: &mut VecDeque<T>, is_own: impl Fn(&T) -> bool) {
    let count = queue.len();
    for at in 0..count {
        if is_own(&queue[at]) {
            queue.push_back(queue[at]);
        }
    }
    let mut at = 0;
    queue.retain(|item| {
        at += 1;
        at > count || !is_own(item)
    });
}
