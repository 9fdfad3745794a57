//! Sabotages that leave the ledger consistent, and that only its callers notice.

use firedrill_core::netting::error::NettingError;
use firedrill_core::netting::machine::{Call, NettingInput, NettingOutput};
use firedrill_core::netting::store::Answer;
use firedrill_core::rules::Rules;

use super::row::{Sabotage, Store, shown_in};

const CALLERS: Sabotage = Sabotage {
    drill: "make every kind of call",
    shown: shown_in("every-call"),
    caught_by: &["reference_model"],
    ..Sabotage::of("netting")
};

pub(super) const TABLE: &[Sabotage] = &[
    Sabotage {
        guard: "refusals_have_causes",
        without: "a node refuses every payment, although its store works",
        rules: Rules {
            net: |netting, now, mut input, out| {
                if let NettingInput::Call(id, Call::Record(..)) = input {
                    out.push(NettingOutput::Reply(id, Err(NettingError::Unavailable)));
                    input = NettingInput::Wake;
                }
                netting.handle(now, input, out);
            },
            ..Rules::PROTOCOL
        },
        ..CALLERS
    },
    Sabotage {
        guard: "calls_end",
        without: "a node never answers a request for balances",
        rules: Rules {
            net: |netting, now, input, out| {
                let is_ignored = matches!(input, NettingInput::Call(_, Call::Balances(_)));
                netting.handle(now, if is_ignored { NettingInput::Wake } else { input }, out);
            },
            ..Rules::PROTOCOL
        },
        ..CALLERS
    },
    Sabotage {
        guard: "statements_exact",
        without: "a statement line shows the balance before its posting instead of after it",
        store: Store {
            handle: |ledger, now, request| {
                let mut answer = ledger.handle(now, request);
                if let Answer::Statement(lines) = &mut answer {
                    lines.iter_mut().for_each(|line| line.balance -= line.minor);
                }
                answer
            },
            ..Store::CONTRACT
        },
        ..CALLERS
    },
];
