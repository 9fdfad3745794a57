//! Changes a fact of this node while it runs.
//!
//! At one incarnation the greater facts win the merge, so a value that only rises spreads without a refutation.
//!
//! Spec: src/core/spec/gossip.md, Membership merge.

use alloc::string::String;

use super::Node;

impl Node {
    /// Replaces the value of an existing fact with one that sorts after it, and pushes soon. Any other value is ignored.
    /// This serves `firedrilld`, and may change.
    #[doc(hidden)]
    pub fn raise_fact(&mut self, name: &str, value: String) {
        let raised = self.membership.own_record().facts.raised(name, value);
        let Some(facts) = raised.filter(|_| !self.departed) else { return };

        self.membership.replace_facts(facts);
        self.publish_self();
        self.nudge(self.handled_at);
    }
}
