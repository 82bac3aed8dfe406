// Giving a principal one right, or removing one. The server has the safeguards of `qs access`.
import { useState } from 'preact/hooks';
import { post, Problem } from './api';
import { shellWord } from './format';
import { Command, Confirm } from './parts';
import { Shown } from './shown';

export interface Asked {
    principal: string;
    hasExpired: boolean;

    /** The right to remove, as its line; null to give one. */
    removed: string | null;
}

export interface Changed extends Asked {
    line: string;
    warnings: string[];
}

const keys = 'Keyspace, or keyspace/prefix';

/** By its word: what a right permits, and the label of its scope if it has one. */
const rights: Record<string, [string, string?]> = {
    read: ['Read keys', keys],
    write: ['Put and delete keys', keys],
    evaluate: ['Evaluate flags, without reading them', keys],
    manage: ['Create, change and delete keyspaces', 'Keyspace'],
    role: ['Have the rights of a role', 'Role'],
    operate: ['See the state of nodes'],
    maintain: ['Change hub members, replication and shards'],
    audit: ['See who changed which key'],
    backup: ['Take backups, which have all data'],
    upstream: ['Report for downstream regions'],
    access: ['Change access rights, and so get any right'],
};

/** With it the server asks whether a prefix is meant to cover longer names. */
const openPrefixStatus = 422;

export function RightDialog({ of, done, close }: { of: Asked; done: (changed: Changed) => void; close: () => void }) {
    const { principal, removed } = of;
    const [word, name = ''] = (removed ?? 'read').split(' ');
    const [right, setRight] = useState(word!);
    const [typed, setTyped] = useState(name);

    // A confirmation is for the line that the server has asked about.
    const [open, setOpen] = useState<{ line: string; isMeant: boolean } | null>(null);
    const label = rights[right]?.[1];
    const scope = label === undefined ? '' : typed.trim();
    const line = `${right} ${scope}`.trim();
    const isOpenPrefixMeant = open?.line === line && open.isMeant;
    const change = removed === null ? 'grant' : 'revoke';
    const act = async () => {
        try {
            const answer = await post(`api/rights/${principal}/${change}`, { right, scope, isOpenPrefixMeant });
            done({ ...of, line, ...await answer.json() as { warnings: string[] } });
        } catch (error) {
            if (error instanceof Problem && error.status === openPrefixStatus) {
                setOpen({ line, isMeant: false });
            }

            throw error;
        }
    };
    const isReady = label === undefined || scope !== '';
    const command = `qs access ${change} ${principal} --${right}${scope && ` ${shellWord(scope)}`}${isOpenPrefixMeant ? ' --open-prefix' : ''}`;
    return (
        <Confirm title={removed === null ? `Give a right to ${principal}` : `Remove a right from ${principal}`} word="" act={act} close={close}
            action={removed === null ? 'Give the right' : 'Remove the right'} isHarmless={removed === null} isReady={isReady}>
            {removed !== null ? <p>{principal} loses <b><Shown of={removed} /></b> at once, also in sessions that are open.</p> : (
                <label>
                    Right
                    <select aria-label="Right" value={right} onChange={event => setRight(event.currentTarget.value)}>
                        {Object.entries(rights).map(([value, [words]]) => <option key={value} value={value}>{value}: {words}</option>)}
                    </select>
                </label>
            )}
            {removed === null && label !== undefined && (
                <label>
                    {label}<input value={typed} onInput={event => setTyped(event.currentTarget.value)} spellcheck={false} autocapitalize="off" />
                </label>
            )}
            {open?.line === line && (
                <label class="check">
                    <input type="checkbox" checked={open.isMeant} onChange={event => setOpen({ line, isMeant: event.currentTarget.checked })} />
                    Longer names are meant too
                </label>
            )}
            {isReady && <p>The same as <Command line={command} /></p>}
        </Confirm>
    );
}

export function ChangedNotice({ of: { principal, hasExpired, removed, line, warnings } }: { of: Changed }) {
    const cautions = [...warnings, ...hasExpired && removed === null ? [`${principal} has expired, so it has no rights until you renew it.`] : []];
    return (
        <div class={`notice ${cautions.length > 0 ? 'attention' : 'ok'}`} role="status">
            <p>
                {removed === null ? 'Gave' : 'Removed'} <Shown of={line} /> {removed === null ? 'to' : 'from'} {principal}.
                {cautions.map(caution => <Shown key={caution} of={` But ${caution}`} />)}
                {removed !== null && <> A disconnected node applies this when it reconnects. <a href="#/">The overview</a> shows such nodes.</>}
            </p>
        </div>
    );
}
