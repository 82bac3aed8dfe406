import { useState } from 'preact/hooks';
import { get, me, type Nodes, type NodeStatus, post } from '../api';
import { count, duration, rate, size } from '../format';
import { may } from '../keyspace';
import { useLoaded } from '../load';
import { Command, Confirm, Fact, Failure, LevelMark, NameCell, Old } from '../parts';
import { to } from '../router';
import { overview, silence } from '../state';
import { Troubles } from '../troubles';

type Action = 'transfer' | 'repair' | 'remove';

const actions: Record<Action, { title: (node: string) => string; button: string; text: string; command: (node: string) => string }> = {
    transfer: {
        title: node => `Make ${node} the leader`, button: 'Make leader', command: node => `qs hub transfer --to ${node}`,
        text: 'Writes wait for about a second while the members elect it. Nothing is lost.',
    },
    repair: {
        title: node => `Repair ${node}`, button: 'Repair', command: node => `qs hub repair ${node}`,
        text: 'For a member that lost its disk or its place in the log. It sets its data aside and copies all from another member; start its process if nothing restarts it. Until it has joined again, the hub needs both other members.',
    },
    remove: {
        title: node => `Remove ${node} from the hub`, button: 'Remove', command: node => `qs hub remove ${node}`,
        text: 'For a member that will not come back. Stop its process, too. With two members left the hub needs both: add another one soon.',
    },
};

export function HubPage() {
    const known = overview.value;
    const hub = known?.hub;
    const region = hub?.region ?? 'hub';
    const { value, at, problem } = useLoaded(stop => get<Nodes>(`api/regions/${region}`, stop), [region], 2);
    const [asked, setAsked] = useState<{ action: Action; node: string } | null>(null);
    const names = [...new Set([...hub?.members ?? [], ...value?.nodes.map(node => node.node) ?? [], ...value?.silent ?? []])].sort();
    return (
        <main>
            <header class={`headline ${hub?.level ?? ''}`}>
                {hub && <LevelMark level={hub.level} />}
                <div><h1>Hub<span class="state">{hub == null ? 'not heard of yet' : hub.leader === null ? 'no leader: nothing can be written' : `led by ${hub.leader}`}</span></h1></div>
            </header>
            <Troubles of={known?.problems.filter(trouble => trouble.region === region || trouble.region === null) ?? []} />
            {hub && (
                <dl class="facts">
                    <Fact name="Writes">{rate(hub.writesPerSecond)}/s <Old seconds={hub.age + silence.value} /></Fact>
                    <Fact name="Revision">{count(hub.revision)}</Fact>
                    <Fact name="Term">{count(hub.term)}</Fact>
                    <Fact name="Queued commands">{count(hub.queuedCommands)}</Fact>
                </dl>
            )}
            <h2>Members</h2>
            {value !== null && <Old seconds={value.age} since={at} />}
            <table>
                <thead><tr><th>Node</th><th>State</th><th class="n more">Revision</th><th class="n more">Free disk</th><th class="n more">Up</th>{me.value?.mayWrite && may('SteerCluster') && <th><span class="unseen">Actions</span></th>}</tr></thead>
                <tbody>
                    {names.map(name => (
                        <Member key={name} name={name} region={region} node={value?.nodes.find(other => other.node === name)} isMember={hub?.members.includes(name) ?? false}
                            isMissing={(hub?.missing.includes(name) ?? false) || (value?.silent.includes(name) ?? false)} isLeader={hub?.leader === name} ask={(action, node) => setAsked({ action, node })} />
                    ))}
                </tbody>
            </table>
            <Failure problem={problem} />
            {asked && (
                <Confirm title={actions[asked.action].title(asked.node)} word={asked.node} action={actions[asked.action].button} close={() => setAsked(null)}
                    act={() => post(`api/hub/${asked.action}`, { node: asked.node, confirm: asked.node })}>
                    <p>{actions[asked.action].text}</p>
                    <p>The same as <Command line={actions[asked.action].command(asked.node)} /></p>
                </Confirm>
            )}
        </main>
    );
}

interface MemberProps {
    name: string;
    region: string;
    node: NodeStatus | undefined;
    isMember: boolean;
    isMissing: boolean;
    isLeader: boolean;
    ask: (action: Action, node: string) => void;
}

/** Repair and removal are for members that are not well: the hub refuses both for others, unless `qs` insists. */
function Member({ name, region, node, isMember, isMissing, isLeader, ask }: MemberProps) {
    const level = node?.level ?? (isMissing ? 'silent' : 'unspecified');
    return (
        <tr class={level}>
            <NameCell name={name} level={level} address={node && to.node(region, name)} />
            <td>{node?.state ?? (isMissing ? 'does not answer' : 'not heard of yet')}{node && !isMember && ', no member'}</td>
            <td class="n more">{node ? count(node.revision) : '-'}</td>
            <td class="n more">{node?.freeBytes == null ? '-' : size(node.freeBytes)}</td>
            <td class="n more">{node ? duration(node.uptimeSeconds) : '-'}</td>
            {me.value?.mayWrite && may('SteerCluster') && (
                <td class="actions"><div>
                    {isMember && level === 'ok' && !isLeader && <button type="button" onClick={() => ask('transfer', name)}>Make leader</button>}
                    {isMember && level !== 'ok' && <button type="button" onClick={() => ask('repair', name)}>Repair</button>}
                    {isMember && level !== 'ok' && <button type="button" onClick={() => ask('remove', name)}>Remove</button>}
                </div></td>
            )}
        </tr>
    );
}
