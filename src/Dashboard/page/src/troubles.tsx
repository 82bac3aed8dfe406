// The list of problems. Each is one line that links to its page, and opens to show its evidence and its command.
import { useState } from 'preact/hooks';
import type { Trouble } from './api';
import { count } from './format';
import { may } from './keyspace';
import { ManualSection } from './pages/manual';
import { Command, LevelMark } from './parts';
import { to } from './router';
import { overview } from './state';

const first = 8;

/** Whether it is a fault of the hub, a region or a node, and not a problem that they only report. */
export const isOfNodes = (trouble: Trouble): boolean => trouble.keyspace === null && trouble.caller === null;

/** @param of The most urgent problem is the first. */
export function Troubles({ of }: { of: Trouble[] }) {
    const [all, setAll] = useState(false);
    if (of.length === 0) {
        return null;
    }

    // The text is not part of a key: a time in it changes each second, which must not close the details.
    const earlier = new Map<string, number>();
    const keyOf = ({ kind, help, region, node, keyspace, caller }: Trouble) => {
        const key = [kind, help, region, node, keyspace, caller].join(' ');
        earlier.set(key, (earlier.get(key) ?? 0) + 1);
        return `${key} ${earlier.get(key)}`;
    };
    return (
        <div class="troubles">
            <ol aria-label="Problems">{(all ? of : of.slice(0, first)).map(trouble => <Line key={keyOf(trouble)} of={trouble} />)}</ol>
            {of.length > first && (
                <button type="button" class="quiet" aria-expanded={all} onClick={() => setAll(!all)}>
                    {all ? 'Show fewer' : `Show ${count(of.length - first)} more`}
                </button>
            )}
        </div>
    );
}

/** The page on which a user can act on the problem. Null if there is none. */
function pageOf({ keyspace, caller, region, node }: Trouble): string | null {
    if (keyspace !== null) {
        return to.rollout(keyspace);
    }

    if (caller !== null) {
        return may('ManageAccess') ? '#/rights' : null;
    }

    const hub = overview.value?.hub;
    if (region === hub?.region && (node === null || hub.missing.includes(node))) {
        return '#/hub';
    }

    if (region === null) {
        return null;
    }

    return node === null ? to.region(region) : to.node(region, node);
}

function Line({ of }: { of: Trouble }) {
    const page = pageOf(of);
    const leadsAway = page !== null && page !== location.hash;

    // A user who has followed the link wants the details.
    const [isOpen, setOpen] = useState(!leadsAway);
    return (
        <li class={of.level}>
            <div class="line">
                <LevelMark level={of.level} />
                {leadsAway ? <a href={page}>{of.title}</a> : <b>{of.title}</b>}
                <button type="button" class="quiet" aria-expanded={isOpen} aria-label={`Details: ${of.title}`}
                    onClick={() => setOpen(!isOpen)}>
                    Details
                </button>
            </div>
            {isOpen && (
                <div class="evidence">
                    <p>{of.text}</p>
                    {of.command !== null && <Command line={of.command} />}
                    {of.help !== null && <Advice link={of.help} />}
                </div>
            )}
        </li>
    );
}

function Advice({ link }: { link: string }) {
    const [isOpen, setOpen] = useState(false);
    return (
        <details onToggle={event => setOpen(event.currentTarget.open)}>
            <summary>What to do</summary>
            {isOpen && <ManualSection link={link} />}
        </details>
    );
}
