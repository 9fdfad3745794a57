//! The story of lost data: when it was written, what became of its sync, and who was answered meanwhile.

use firedrill::inspect::{Loss, Sync};
use firedrill::outcome::{Entry, EntryKind};
use firedrill::say::{counted, seconds};
use firedrill::scenario::DrillSpec;
use firedrill_world::HostIx;

use crate::fs::{Lost, LostKind};
use crate::observe::recording::{self, Recording, Stamp, Synced};

fn flaw(sync: &recording::Sync) -> Option<&'static str> {
    match sync.ended {
        None => Some("never ends"),
        Some((_, Synced::Failed)) => Some("fails"),
        Some((_, Synced::Pretended)) => Some("is reported by a disk that does not do it"),
        Some((_, Synced::Done)) => None,
    }
}

pub(super) fn syncs(recording: &Recording) -> Vec<Sync> {
    let told = |sync: &recording::Sync| {
        let until = sync.ended.map(|(at, _)| at).or_else(|| recording.next_end(sync.host, sync.began));
        Sync {
            host: sync.host,
            path: sync.path.clone(),
            from_us: recording.micros(sync.began),
            until_us: recording.micros(until.unwrap_or(recording.now())),
            // The run may just be over.
            flaw: until.and(flaw(sync)),
        }
    };
    recording.syncs.iter().map(told).collect()
}

pub(super) fn losses(recording: &Recording, scenario: &DrillSpec) -> Vec<Loss> {
    recording
        .losses
        .iter()
        .map(|(host, lost, failed)| told(recording, scenario, *host, lost, *failed))
        .collect()
}

fn told(
    recording: &Recording,
    scenario: &DrillSpec,
    host: usize,
    lost: &Lost,
    failed: Option<Stamp>,
) -> Loss {
    let node = scenario.name_of(HostIx(host));
    let (first, last) = lost.written;
    let went_down =
        || recording.ends.iter().rfind(|(own, end)| *own == host && *end <= lost.drawn).map(|(_, end)| *end);
    let end = failed.or_else(went_down).unwrap_or(last);
    let (written_us, lost_us) = ((recording.micros(first), recording.micros(last)), recording.micros(end));
    let entry = |at: Stamp, kind, text| Entry {
        at_us: recording.micros(at),
        node: Some(node.to_owned()),
        kind,
        text,
    };
    let until = if written_us.1 / 1000 > written_us.0 / 1000 {
        format!(", the last at {} s", seconds(written_us.1))
    } else {
        String::new()
    };
    let mut story = vec![entry(first, EntryKind::Event, format!("{}{until}", lost.what))];

    let covers = |sync: &&recording::Sync| {
        sync.host == host
            && sync.ino.is_none_or(|ino| ino == lost.ino)
            && (first..=end).contains(&sync.began)
            && sync.covers > lost.first
    };
    let sync = recording.syncs.iter().filter(covers).find_map(|sync| Some((sync.began, flaw(sync)?)));
    story.extend(
        sync.map(|(began, flaw)| {
            entry(began, EntryKind::Event, format!("begins a sync of it, which {flaw}"))
        }),
    );

    // A server that goes on after a failed sync answers for data that is gone already.
    let answers_until =
        if failed.is_some() { recording.next_end(host, end).unwrap_or(recording.now()) } else { end };
    let mut answers =
        recording.answers.iter().filter(|(own, at, _)| *own == host && (first..=answers_until).contains(at));
    let count = answers.clone().count();
    if let Some((_, at, port)) = answers.next() {
        let more =
            if count > 1 { format!(", and {}", counted(count - 1, "more time")) } else { String::new() };
        story.push(entry(
            *at,
            EntryKind::Event,
            format!("answers at port {port} while that is not durable{more}"),
        ));
    }

    // A worker answers nobody: it acknowledges its job by a request to its queue. Replicas may well talk before they sync.
    let service = |host| scenario.stack.as_ref()?.service_of(HostIx(host)).map(|service| &service.name);
    let unsynced = first..sync.map_or(end, |(began, _)| began);
    let request = recording
        .requests
        .iter()
        .find(|(own, at, peer)| *own == host && unsynced.contains(at) && service(*peer) != service(host));
    let has_told_others = request.is_some();
    if let Some((_, at, peer)) = request
        && count == 0
    {
        let text =
            format!("sends a request to {} while that is not durable", scenario.name_of(HostIx(*peer)));
        story.push(entry(*at, EntryKind::Event, text));
    }

    let taken = match (failed, sync) {
        _ if lost.kind == LostKind::Truncated => {
            "loses power: the disk has the truncation, but not what was to follow it".to_owned()
        }
        (Some(_), _) => "loses it: Linux does not retry the pages of a sync that fails".to_owned(),
        (None, Some(_)) => "loses it with the power".to_owned(),
        (None, None) => "loses it with the power, before any sync of it".to_owned(),
    };
    story.push(entry(end, EntryKind::Fault, taken));
    story.sort_by_key(|entry| entry.at_us);
    Loss {
        node: node.to_owned(),
        path: lost.path.clone(),
        real_path: lost.path.clone(),
        has_told_others,
        written_us,
        lost_us,
        answers: count,
        affects_older: lost.kind != LostKind::Writes,
        is_truncation: lost.kind == LostKind::Truncated,
        story,
    }
}
