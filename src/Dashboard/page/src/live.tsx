// Whether readers have a value. Invariant: a value counts as live only if every ring has it, and every region has confirmed it.
import { useRef } from 'preact/hooks';
import { query } from './api';
import { base64Of, type KeyId } from './bytes';
import { readRings, type Served, shortName, type View } from './flags/routes';
import { many } from './format';
import { verdict } from './keys/survey';
import type { Delay, Keyspace, OpenKeyspace } from './keyspace';
import { hasSettled, useLoaded } from './load';
import { dueOf, regionsOfRing } from './rollouts';
import { Shown } from './shown';

const maxNamed = 3;

export function regionsOf(delayed: Pick<Delay, 'name' | 'state'>[], withStates = false): string {
    return delayed.length > maxNamed || delayed.some(one => one.name === null)
        ? many(delayed.length, 'region')
        : delayed.map(one => withStates ? `${one.name} (${one.state})` : one.name).join(', ');
}

/**
 * Says that regions of a ring lack a revision; null if none is known to.
 * @param ring 0 for the regions without a ring.
 * @param revision 0 for a key that does not exist, which a delayed region may still have.
 */
export function lackOf({ source, reach }: OpenKeyspace, ring: number, revision: number): string | null {
    const asked = verdict.value;
    if (asked?.isComplete && asked.keyspace === source && asked.revision >= revision) {
        if (asked.behind.length > 0) {
            return `not yet in ${regionsOf(asked.behind.map(name => ({ name, state: null })))}`;
        }

        return asked.isConfirmed ? null : 'not confirmed yet';
    }

    const regions = reach?.find(one => one.ring === ring);
    const delayed = regions?.delayed.filter(one => revision === 0 || one.revision < revision) ?? [];
    return delayed.length > 0 ? `${revision === 0 ? 'not known for' : 'not yet in'} ${regionsOf(delayed)}`
        : regions !== undefined && regions.revision < revision ? 'not confirmed yet' : null;
}

/** For the server: how many rings it is to read. Null if the user sees none. */
export const ringsOf = (keyspace: Keyspace): number | null => keyspace.seesRings ? keyspace.rollout?.servedRings ?? null : null;

/** The names of the rings, and then of the stable copy. */
export function copiesOf(keyspace: Keyspace): { name: string; regions: string }[] {
    const rings = keyspace.rollout?.rings.slice(0, keyspace.rollout.servedRings) ?? [];
    const has = (pattern: string) => rings.some(ring => ring.regions.split(',').includes(pattern));
    return ringsOf(keyspace) === null ? [] : [
        ...rings.map((ring, i) => ({ name: `Ring ${i + 1}`, regions: regionsOfRing(ring) })),
        { name: 'Stable', regions: !has('*') ? 'other regions' : has('hub') ? 'no region' : 'hub' },
    ];
}

/** One key in one copy. */
export interface Standing extends Served {
    name: string;
    regions: string;

    /** As `lackOf`. */
    lack: string | null;

    /** When the copy gets the saved value; null if it has it. */
    due: string | null;
}

/** Empty until the answer is for the present rings. */
export function standingsOf(keyspace: OpenKeyspace, served: Served[]): Standing[] {
    const copies = copiesOf(keyspace);
    return copies.length !== served.length ? [] : served.map((one, i) => ({
        ...one, ...copies[i]!, lack: lackOf(keyspace, (i + 1) % served.length, one.revision),
        due: one.isLatest ? null : dueOf(keyspace.rollout!, i + 1, served[0]!.isLatest),
    }));
}

/** Says that not all readers have what is saved; null if they have it. */
export function caveatOf(keyspace: OpenKeyspace, standings: Standing[], saved: View, revision: number): string | null {
    if (!keyspace.isStaged) {
        const lack = lackOf(keyspace, 0, revision);
        return lack && `Saved, ${lack}`;
    }

    // After a kill switch it is off for all readers, even if its other edits still wait.
    const isAsSaved = (one: Standing) => one.isLatest || (saved.isOn === false && one.view?.isOn === false);
    return standings.length === 0 ? 'Saved for the rollout'
        : standings.every(one => isAsSaved(one) && one.lack === null) ? null
        : standings.some(one => isAsSaved(one) || one.lack !== null) ? 'Saved, not live everywhere yet' : 'Saved, not live yet';
}

/**
 * What the copies have. The last answer stays until the one for a new revision is there, and with it the kill switch.
 * @param revision Of the saved value; null while that is being read.
 */
export function useStandings(keyspace: OpenKeyspace, id: KeyId, revision: number | null) {
    const rings = ringsOf(keyspace);
    const loaded = useLoaded(
        async stop => rings === null || revision === null ? null : readRings(keyspace.source, id, rings, stop),
        [keyspace.source, id, rings, revision], rings === null ? 0 : 2);
    const last = useRef<Served[] | null>(null);
    if (revision !== null && (rings === null || hasSettled(loaded))) {
        last.current = loaded.value ?? last.current ?? [];
    }

    // An answer for an older revision must not call the saved value live.
    const known = standingsOf(keyspace, last.current ?? []);
    const standings = loaded.value === null ? known.map(one => ({ ...one, isLatest: false, due: null })) : known;
    return { standings, isSettled: last.current !== null, problem: loaded.problem, again: loaded.again };
}

/** Who has a flag, in a word or two, with the class that colours it. */
function stateOf(view: View | null): [string, string] {
    return view === null ? ['No flag', 'absent'] : view.problem !== null ? ['Invalid', 'invalid']
        : view.isSegment ? ['Segment', 'absent'] : !view.isForSome ? ['Off', 'off']
        : view.isForAll ? ['On', 'on']
        : [view.percent !== null && view.percent > 0 && view.percent < 100 ? `On, ${view.percent} %` : 'On for some', 'on'];
}

const segmentsOf = (names: string[]) => `${names.length === 1 ? 'segment' : 'segments'} ${names.map(shortName).join(', ')}`;

/** Says that the rules of segments are shown as they are saved, and that readers have others. */
export function SegmentCaveat({ standings }: { standings: Standing[] }) {
    const names = [...new Set(standings.flatMap(one => one.oldSegments))];
    const where = standings.every(one => one.oldSegments.length > 0) ? 'not live yet' : 'not live everywhere yet';
    return names.length === 0 ? null : <p class="late"><Shown of={`The saved rules of the ${segmentsOf(names)} are ${where}.`} /></p>;
}

/** @param saved Null for a flag that is deleted. */
export function RingState({ of, saved }: { of: Standing; saved: View | null }) {
    const [word, kind] = stateOf(of.view);
    const [coming] = stateOf(saved);
    const details = of.oldSegments.length === 0 ? 'other details' : `the saved ${segmentsOf(of.oldSegments)}`;
    return (
        <>
            <span class={`pill ${of.lack === null && of.oldSegments.length === 0 ? kind : 'pending'}`}
                title={of.view?.problem ?? of.view?.sentences.join(' ')}>{word}</span>
            {of.lack !== null && <small class="late">{of.lack}</small>}
            {of.due !== null
                && <small>→ <Shown of={saved === null ? 'Deleted' : coming === word ? `Still ${word}, with ${details}` : coming} /> {of.due}</small>}
        </>
    );
}

/** What happens to a write of this page now. */
export function Outlook({ keyspace, id, revision }: { keyspace: OpenKeyspace; id: KeyId; revision: number }) {
    const { value } = useLoaded(
        async stop =>
            keyspace.isStaged ? query<{ text: string }>(`api/keyspaces/${keyspace.name}/outlook`, { key: base64Of(id) }, stop) : null,
        [id, revision, keyspace.rollout?.isHeld]);
    const lack = keyspace.isStaged ? null : lackOf(keyspace, 0, revision);
    return keyspace.isStaged ? <> <Shown of={value?.text ?? 'Readers get it with a rollout.'} /></>
        : lack === null ? null : <> Replication: {lack}.</>;
}
