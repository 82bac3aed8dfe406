import { useState } from 'preact/hooks';
import { get, type HubSummary, me, type Nodes, type NodeStatus, post } from '../api';
import { count, duration, rate, size } from '../format';
import { may } from '../keyspace';
import { useLoaded } from '../load';
import { Badge, Stat } from '../look';
import { Command, Confirm, Failure, NameCell, Old } from '../parts';
import { to } from '../router';
import { isPast, overview, silence } from '../state';
import { notKnown, stateOfHub, stateOfMember } from '../topology/states';
import { isOfNodes, Troubles } from '../troubles';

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
    const hub = known?.hub ?? null;
    const isCurrent = !isPast.value && hub?.level !== 'silent';
    const state = isPast.value || known?.age == null ? notKnown : stateOfHub(hub);
    const region = hub?.region ?? 'hub';
    const { value, at, problem } = useLoaded(stop => get<Nodes>(`api/regions/${region}`, stop), [region], 2);
    const [asked, setAsked] = useState<{ action: Action; node: string } | null>(null);
    const names = [...new Set([...hub?.members ?? [], ...value?.nodes.map(node => node.node) ?? [], ...value?.silent ?? []])].sort();
    return (
        <main class={isPast.value ? 'past' : undefined}>
            <header class="bar"><h1>Hub</h1><Badge tone={state.level}>{state.text}</Badge></header>
            <Troubles of={known?.problems.filter(trouble => isOfNodes(trouble) && (trouble.region ?? region) === region) ?? []} />
            {hub && (
                <dl class="stats">
                    <Stat name={isCurrent ? 'Leader' : 'Last known leader'}>{hub.leader ?? 'none'}</Stat>
                    <Stat name="Writes">{rate(hub.writesPerSecond)}<small>/s</small> <Old seconds={hub.age + silence.value} /></Stat>
                    <Stat name="Revision">{count(hub.revision)}</Stat>
                    <Stat name="Term">{count(hub.term)}</Stat>
                    <Stat name="Queued commands">{count(hub.queuedCommands)}</Stat>
                </dl>
            )}
            <section class="card" aria-labelledby="members">
                <h2 id="members">Members {value !== null && <Old seconds={value.age} since={at} />}</h2>
                {value === null && problem === null ? <p class="none">Asking the hub …</p> : (
                    <table>
                        <thead>
                            <tr>
                                <th>Node</th><th>State</th><th class="n more">Revision</th><th class="n more">Free disk</th>
                                <th class="n more">Up</th>
                                {me.value?.mayWrite && may('SteerCluster') && <th><span class="unseen">Actions</span></th>}
                            </tr>
                        </thead>
                        <tbody>
                            {names.map(name => (
                                <Member key={name} name={name} region={region} hub={isCurrent ? hub : null}
                                    node={value?.nodes.find(other => other.node === name)} ask={action => setAsked({ action, node: name })} />
                            ))}
                        </tbody>
                    </table>
                )}
                {isCurrent && hub !== null && !canDecide(hub) && (
                    <p class="soft">
                        No member can be repaired or removed now. That needs a majority of the members, with a leader.
                        Start the members that are down. <a href="#/manual/troubleshooting/quicksilvernoleader">What else to do</a>
                    </p>
                )}
            </section>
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

/** With these a member still tells its state, but does not take part in the hub. */
const absences = ['MemberWithoutLeader', 'StorageFailed', 'OtherCluster'];

const downOf = (hub: HubSummary): string[] => hub.members.filter(
    name => hub.missing.includes(name) || hub.faults.some(fault => fault.node === name && absences.includes(fault.kind)));

/** A leader that has just lost its majority still calls itself so. */
const canDecide = (hub: HubSummary): boolean => hub.leader !== null && 2 * downOf(hub).length < hub.members.length;

/** Whether the hub repairs or removes a member without force, as MembershipRules.cs decides it. */
const maySpare = (hub: HubSummary, name: string): boolean => canDecide(hub) && hub.members.length > 2 && downOf(hub).includes(name);

interface MemberProps {
    name: string;
    region: string;
    node: NodeStatus | undefined;
    /** Null while the state of the hub is not known. */
    hub: HubSummary | null;
    ask: (action: Action) => void;
}

function Member({ name, region, node, hub, ask }: MemberProps) {
    const { level, text } = stateOfMember(hub, name);
    const mayLead = hub !== null && canDecide(hub) && hub.leader !== name && hub.members.includes(name) && node?.level === 'ok'
        && !downOf(hub).includes(name);
    const isSpare = hub !== null && maySpare(hub, name);
    return (
        <tr>
            <NameCell name={name} address={node && to.node(region, name)} />
            <td><Badge tone={level}>{text}</Badge></td>
            <td class="n more">{node ? count(node.revision) : '-'}</td>
            <td class="n more">{node?.freeBytes == null ? '-' : size(node.freeBytes)}</td>
            <td class="n more">{node ? duration(node.uptimeSeconds) : '-'}</td>
            {me.value?.mayWrite && may('SteerCluster') && (
                <td class="actions"><div>
                    {mayLead && <button type="button" onClick={() => ask('transfer')}>Make leader</button>}
                    {isSpare && <button type="button" onClick={() => ask('repair')}>Repair</button>}
                    {isSpare && <button type="button" onClick={() => ask('remove')}>Remove</button>}
                </div></td>
            )}
        </tr>
    );
}
