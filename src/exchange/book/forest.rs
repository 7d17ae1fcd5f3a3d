//! Sorted sets of orders that know the sum of their shares: treaps whose nodes are the slots of the arena.
//!
//! A slot is in one tree of a forest at most. Each operation is O(log orders of the tree), has no recursion and does not
//! allocate. The shape of a tree comes from the day's seed, so a client cannot make it deep, and no result depends on it.
//! Must not know what keys mean.

use super::arena::NONE;
use crate::state_hash::mix;
use rialto_base::table::Table;

/// Place of an order in its tree: lower comes first. The second number makes it unique.
pub(crate) type Key = (u64, u32);

#[repr(C, align(32))]
#[derive(Clone, Copy)]
struct Node {
    key: u64,
    /// Shares of this node and all below it.
    shares: u64,
    tie: u32,
    parent: u32,
    children: [u32; 2],
}

/// One set: the slot of its root.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Tree(u32);

impl Tree {
    pub(crate) const EMPTY: Tree = Tree(NONE);

    pub(crate) fn is_empty(self) -> bool {
        self == Tree::EMPTY
    }
}

/// The nodes of any number of trees.
pub(crate) struct Forest {
    nodes: Table<Node>,
    seed: u64,
}

impl Forest {
    /// Memory for each slot, bytes.
    pub(crate) const SLOT_BYTES: usize = size_of::<Node>();

    /// Allocates and touches.
    pub(crate) fn new(slots: usize, seed: u64) -> Forest {
        let unused = Node { key: 0, shares: 0, tie: 0, parent: NONE, children: [NONE; 2] };
        Forest { nodes: Table::new(slots, unused), seed }
    }

    fn node(&self, slot: u32) -> &Node {
        &self.nodes[slot as usize]
    }

    fn node_mut(&mut self, slot: u32) -> &mut Node {
        &mut self.nodes[slot as usize]
    }

    fn priority(&self, slot: u32) -> u64 {
        const ODD: u64 = 0x9E37_79B9_7F4A_7C15;
        mix(mix(self.seed ^ u64::from(slot), ODD), ODD)
    }

    fn shares_below(&self, slot: u32) -> u64 {
        self.nodes.get(slot as usize).map_or(0, |node| node.shares)
    }

    /// Adds an order that is in no tree.
    pub(crate) fn insert(&mut self, tree: &mut Tree, slot: u32, (key, tie): Key, shares: u64) {
        let (mut parent, mut side, mut at) = (NONE, 0, tree.0);
        while at != NONE {
            let node = self.node_mut(at);
            node.shares += shares;
            (parent, side) = (at, usize::from((node.key, node.tie) < (key, tie)));
            at = node.children[side];
        }
        *self.node_mut(slot) = Node { key, shares, tie, parent, children: [NONE; 2] };
        match parent {
            NONE => tree.0 = slot,
            _ => self.node_mut(parent).children[side] = slot,
        }
        let priority = self.priority(slot);
        while tree.0 != slot && self.priority(self.node(slot).parent) < priority {
            self.lift(tree, slot);
        }
    }

    /// Takes an order out of its tree.
    pub(crate) fn remove(&mut self, tree: &mut Tree, slot: u32) {
        let Node { shares, children, .. } = *self.node(slot);
        self.reduce(slot, shares - self.shares_below(children[0]) - self.shares_below(children[1]));
        loop {
            match self.node(slot).children {
                [NONE, heir] | [heir, NONE] => return self.replace(tree, slot, heir),
                [a, b] => self.lift(tree, if self.priority(a) < self.priority(b) { b } else { a }),
            }
        }
    }

    /// Takes shares off an order.
    pub(crate) fn reduce(&mut self, mut slot: u32, shares: u64) {
        while shares > 0 && slot != NONE {
            let node = self.node_mut(slot);
            node.shares -= shares;
            slot = node.parent;
        }
    }

    /// Hangs `new`, which may be [`NONE`], where `old` hangs.
    fn replace(&mut self, tree: &mut Tree, old: u32, new: u32) {
        let parent = self.node(old).parent;
        if new != NONE {
            self.node_mut(new).parent = parent;
        }
        match self.nodes.get_mut(parent as usize) {
            Some(Node { children, .. }) => children[usize::from(children[1] == old)] = new,
            None => tree.0 = new,
        }
    }

    /// Turns the tree so that a node stands above its parent.
    fn lift(&mut self, tree: &mut Tree, slot: u32) {
        let Node { parent, shares, children, .. } = *self.node(slot);
        let side = usize::from(self.node(parent).children[1] == slot);
        let (inner, all) = (children[1 - side], self.node(parent).shares);
        self.replace(tree, parent, slot);
        let stays = all - shares + self.shares_below(inner);
        if inner != NONE {
            self.node_mut(inner).parent = parent;
        }
        let below = self.node_mut(parent);
        (below.parent, below.children[side], below.shares) = (slot, inner, stays);
        let above = self.node_mut(slot);
        (above.children[1 - side], above.shares) = (parent, all);
    }

    /// The order with the lowest key.
    #[inline]
    pub(crate) fn first(&self, tree: Tree) -> Option<u32> {
        let mut at = (!tree.is_empty()).then_some(tree.0)?;
        while self.node(at).children[0] != NONE {
            at = self.node(at).children[0];
        }
        Some(at)
    }

    /// The first number of the lowest key; `u64::MAX` for an empty tree.
    pub(crate) fn lowest(&self, tree: Tree) -> u64 {
        self.first(tree).map_or(u64::MAX, |slot| self.node(slot).key)
    }

    /// The first number of the key of the order in `slot`.
    pub(crate) fn key(&self, slot: u32) -> u64 {
        self.node(slot).key
    }

    /// The first order whose key begins with at least `key`.
    pub(crate) fn first_from(&self, tree: Tree, key: u64) -> Option<u32> {
        let (mut found, mut at) = (None, tree.0);
        while let Some(node) = self.nodes.get(at as usize) {
            found = if node.key >= key { Some(at) } else { found };
            at = node.children[usize::from(node.key < key)];
        }
        found
    }

    /// All orders, the lowest key first.
    pub(crate) fn slots(&self, tree: Tree) -> impl Iterator<Item = u32> + '_ {
        std::iter::successors(self.first(tree), |&slot| self.after(slot))
    }

    /// The order behind the one in `slot`, in its tree.
    pub(crate) fn after(&self, slot: u32) -> Option<u32> {
        self.first(Tree(self.node(slot).children[1])).or_else(|| {
            let mut at = slot;
            loop {
                let parent = self.node(at).parent;
                if self.nodes.get(parent as usize)?.children[0] == at {
                    return Some(parent);
                }
                at = parent;
            }
        })
    }

    /// Shares of the orders whose key begins with `key` or a lower number.
    pub(crate) fn shares_to(&self, tree: Tree, key: u64) -> u64 {
        let (mut sum, mut at) = (0, tree.0);
        while let Some(node) = self.nodes.get(at as usize) {
            let counts = node.key <= key;
            if counts {
                sum += node.shares - self.shares_below(node.children[1]);
            }
            at = node.children[usize::from(counts)];
        }
        sum
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::state_hash::fold;
    use std::collections::BTreeMap;

    #[test]
    fn order_and_sums_are_those_of_a_map() {
        let (mut forest, mut tree) = (Forest::new(64, 7), Tree::EMPTY);
        let (mut map, mut count) = (BTreeMap::<Key, u64>::new(), 0u64);
        let mut draw = || {
            count += 1;
            fold(&count.to_le_bytes())
        };
        for _ in 0..5_000 {
            let slot = (draw() % 64) as u32;
            match map.iter_mut().find(|(key, _)| key.1 == slot) {
                Some((_, shares)) if *shares > 5 && draw() % 2 == 1 => {
                    *shares -= 5;
                    forest.reduce(slot, 5);
                }
                Some((&key, _)) => {
                    map.remove(&key);
                    forest.remove(&mut tree, slot);
                }
                None => {
                    let (key, shares) = ((draw() % 9, slot), draw() % 20);
                    map.insert(key, shares);
                    forest.insert(&mut tree, slot, key, shares);
                }
            }
            assert!(forest.slots(tree).eq(map.keys().map(|key| key.1)));
            let key = draw() % 10;
            let sum: u64 = map.range(..(key + 1, 0)).map(|(_, shares)| shares).sum();
            assert_eq!(forest.shares_to(tree, key), sum);
        }
    }

    #[test]
    fn rising_keys_do_not_make_a_list() {
        let (mut forest, mut tree) = (Forest::new(10_000, 0), Tree::EMPTY);
        (0..10_000).for_each(|slot| forest.insert(&mut tree, slot, (0, slot), 1));
        let up = |&at: &u32| Some(forest.node(at).parent).filter(|&parent| parent != NONE);
        let depth = |slot| std::iter::successors(Some(slot), up).count();
        assert!((0..10_000).map(depth).max() < Some(60));
    }
}
