// What the pages of one keyspace share: its rights, its heading and tabs, and the notices about what readers do not get.
import type { ComponentChildren } from 'preact';
import type { KeyId } from './bytes';
import { verdict } from './keys/survey';
import { may, type OpenKeyspace, openKeyspace } from './keyspace';
import { regionsOf } from './live';
import { useLoaded } from './load';
import { Badge } from './look';
import { Failure, Old } from './parts';
import { sentenceOf } from './rollouts';
import { to } from './router';
import { Shown, ShownKey } from './shown';

const refreshSeconds = 2;

/** @param name Of the keyspace, or of any of its copies. */
export function InKeyspace({ name, children }: { name: string; children: (keyspace: OpenKeyspace) => ComponentChildren }) {
    const { value, at, problem, again } = useLoaded(stop => openKeyspace(name, stop), [name], refreshSeconds);
    return (
        <main>
            {value === null && <h1>{name}</h1>}
            <Failure problem={problem}>
                {' '}{value === null ? <a href="#/keyspaces">See your keyspaces</a> : <Old seconds={0} since={at} />}
            </Failure>
            {value === null
                ? problem === null && <p class="none">Reading …</p>
                : children({ ...value.keyspace, reach: value.reach, refresh: again })}
        </main>
    );
}

type Tab = 'Flags' | 'Keys' | 'Rollout' | 'Readers' | 'Watch changes';

export function Heading({ of, tab, prefix = '' }: { of: OpenKeyspace; tab: Tab; prefix?: KeyId }) {
    const { name } = of;
    const reads = of.readable.length > 0;
    const tabs: [Tab, string, boolean][] = [
        ['Flags', to.flags(name, prefix), reads], ['Keys', to.keys(name, prefix), reads],
        ['Rollout', to.rollout(name), of.rollout !== null], ['Readers', to.readers(name), may('SeeCluster')],
        ['Watch changes', to.watch(name, prefix), reads],
    ];
    return (
        <>
            <nav class="crumbs" aria-label="Where this is"><a href="#/keyspaces">Keyspaces</a></nav>
            <h1>
                {prefix === '' ? name : (
                    <><a href={(tab === 'Flags' ? to.flags : to.keys)(name)}>{name}</a>{' '}
                        <span class="soft">›</span> <ShownKey id={prefix} /></>
                )}
                {of.isStaged && <> <span class="tag">staged</span></>}
            </h1>
            <nav class="tabs" aria-label={`Pages of ${name}`}>
                {tabs.map(([label, address, isOffered]) =>
                    isOffered && <a key={label} href={address} aria-current={label === tab ? 'page' : undefined}>{label}</a>)}
                {(may('ReadAudit') || of.writable.length > 0) && <a href={to.audit(name)} aria-label={`Audit of ${name}`}>Audit</a>}
            </nav>
            <Notices of={of} withRollout={tab !== 'Rollout' && tab !== 'Readers'} />
        </>
    );
}

/** Whether saved changes reach readers. Each line is always there, so that a new state moves no control below it. */
export function Notices({ of, withRollout = true }: { of: OpenKeyspace; withRollout?: boolean }) {
    const { rollout } = of;
    return (
        <div class="standing">
            {withRollout && rollout !== null && (
                <p>
                    <a href={to.rollout(of.name)}>See the rollout</a>{' '}
                    {rollout.isHeld
                        ? <Badge tone="attention">Held: readers get no changes</Badge>
                        : <><Badge tone="active">Changes go ring by ring</Badge> <Shown of={sentenceOf(rollout)} /></>}
                </p>
            )}
            {of.readable.length > 0 && <p><Reach of={of.reach} /></p>}
        </div>
    );
}

function Reach({ of }: { of: OpenKeyspace['reach'] }) {
    const isConfirmed = verdict.value?.isConfirmed === true;
    if (of === null) {
        return isConfirmed ? null : <Badge>State of the regions not known</Badge>;
    }

    const delayed = of.flatMap(ring => ring.delayed);
    if (delayed.length === 0) {
        return <Badge>{of.length === 0 ? 'No regions' : 'No region reports a delay'}</Badge>;
    }

    return (
        <>
            <Badge tone="attention">{isConfirmed ? 'Further changes may' : 'Changes do'} not reach {regionsOf(delayed, true)}</Badge>
            {!may('SeeCluster') && ' Tell an operator if it is urgent.'}
        </>
    );
}

export const NoRight = ({ of }: { of: OpenKeyspace }) => (
    <p class="none">
        {of.readable.length === 0 ? `You have no right to read the keys of ${of.name}.`
            : <>You have no right to read this. <a href={to.keys(of.name)}>See your keys in {of.name}</a></>}
    </p>
);
