// The keys that are saved, and have not passed all rings.
import { useEffect, useMemo, useRef, useState } from 'preact/hooks';
import { get } from '../api';
import { fromBase64, idOfBase64 } from '../bytes';
import { Described, Parts } from '../changes';
import { Difference } from '../diff';
import { count, moment, size, zone } from '../format';
import { hasSettled, type Loaded, useLoaded } from '../load';
import { Badge } from '../look';
import { Command, Failure } from '../parts';
import type { Differences, PendingKey, Rollout, Side } from '../rollouts';
import { to } from '../router';
import { ShownKey, ShownWriter } from '../shown';

const maxOpen = 5;

/**
 * A comparison reads both keyspaces, so it is repeated only after a copy of the hub or a write, or on request.
 * A write does not cancel one that runs, or steady writes would let none finish.
 */
export function useDifferences({ name, version, written }: Rollout, isWanted: boolean): Loaded<Differences | null> & { version: string } {
    const path = `api/rollouts/${name}/difference?zone=${encodeURIComponent(zone)}`;
    const [compared, setCompared] = useState(written);
    const loaded = useLoaded(async stop => isWanted ? get<Differences>(path, stop) : null, [name, version, isWanted, compared]);
    useEffect(() => hasSettled(loaded) ? setCompared(written) : undefined, [written, hasSettled(loaded)]);
    const last = useRef({ ...loaded, version });
    last.current = loaded.value === null ? last.current : { ...loaded, version };
    return { ...last.current, problem: loaded.problem };
}

export const Written = ({ of }: { of: PendingKey }) => (
    <>
        {of.earlierBy !== null && <>by <b><ShownWriter of={of.earlierBy} /></b>, then </>}
        {of.by !== null && <>by <b><ShownWriter of={of.by} /></b> </>}
        {of.at !== null && <time class="soft" dateTime={of.at}>at {moment(of.at)}</time>}
    </>
);

export function PendingKeys({ of, loaded: { value, at, problem, again } }: { of: Rollout; loaded: Loaded<Differences | null> }) {
    const keys = value?.differences.map(one => <Key key={one.key} of={one} rollout={of} />) ?? [];
    return (
        <section class="card" aria-label="Difference">
            <div class="bar">
                <h2>Pending keys</h2>
                {value !== null && <Badge>{value.hasMore && 'over '}{count(keys.length)}</Badge>}
                <span class="grow" />
                {value !== null && <span class="soft">as of {moment(at)}</span>}
                <button type="button" class="quiet" onClick={again}>Compare again</button>
            </div>
            <Failure problem={problem} />
            {keys.slice(0, maxOpen)}
            {keys.length > maxOpen && <details><summary>The next {count(keys.length - maxOpen)}</summary>{keys.slice(maxOpen)}</details>}
            {value?.hasMore && <p>For all keys: <Command line={`qs rollout diff ${of.name}`} /></p>}
        </section>
    );
}

function Key({ of, rollout }: { of: PendingKey; rollout: Rollout }) {
    const { before, after, words } = of;
    const id = idOfBase64(of.key);
    const waiting = rollout.isHeld ? 'held' : 'waits for the next rollout';
    return (
        <div class="pending-key">
            <div class="bar">
                <p>
                    <a href={(words.isFlag ? to.flag : to.key)(rollout.name, id)}><ShownKey id={id} /></a>
                    {' '}is to be {before === null ? 'created' : words.verb}<Described of={words} />
                </p>
                {of.hasStarted && rollout.ring > 0 ? <Badge tone="active">in this rollout</Badge> : <Badge>{waiting}</Badge>}
                <span class="grow" />
                <span><Written of={of} /></span>
            </div>
            <Parts of={words} />
            <details><summary>Difference</summary><Values before={before} after={after} /></details>
        </div>
    );
}

const sizeOf = (side: Side | null) => side === null ? 'nothing' : size(side.length);

function Values({ before, after }: { before: Side | null; after: Side | null }) {
    const [old, next] = useMemo(
        () => [before, after].map(side => side?.value == null ? null : fromBase64(side.value)), [before?.value, after?.value]);
    if (before?.value === null || after?.value === null) {
        return <p class="none">From {sizeOf(before)} to {sizeOf(after)}: too long to show.</p>;
    }

    return before?.value === after?.value
        ? <p class="none">Only its metadata or its time to live differs.</p>
        : <Difference old={old ?? null} next={next ?? null} limit={40} />;
}
