// The picture of the cluster: the hub's members, the regions, and who pulls from whom.
import { useMemo } from 'preact/hooks';
import type { HubSummary, RegionSummary } from '../api';
import { count, duration, many } from '../format';
import { Badge } from '../look';
import { LevelMark, Old, shownLag } from '../parts';
import { to } from '../router';
import { byName, silence } from '../state';
import { type Branch, layOut } from './layout';
import { furtherFaultOf, isCutOff, stateOfHub, stateOfMember } from './states';
import './topology.css';

export function Topology({ hub, regions }: { hub: HubSummary | null; regions: RegionSummary[] }) {
    const branches = useMemo(() => layOut(regions), [regions]);
    return (
        <div class="topology">
            <Hub hub={hub} />
            <Branches of={branches} parent={hub?.region ?? null} />
        </div>
    );
}

function Hub({ hub }: { hub: HubSummary | null }) {
    const { level, text } = stateOfHub(hub);
    return (
        <div class={`tile hub ${level}`}>
            <div class="first"><a href="#/hub">Hub</a><Badge tone={level}>{text}</Badge></div>
            {hub !== null && (
                <ul aria-label="Members of the hub">
                    {hub.members.toSorted().map(name => <Member key={name} hub={hub} name={name} />)}
                </ul>
            )}
        </div>
    );
}

function Member({ hub, name }: { hub: HubSummary; name: string }) {
    const { level, text } = stateOfMember(hub, name);
    return (
        <li class={`member ${level}`}>
            <LevelMark level={level} /><a href={to.node(hub.region, name)}>{name}</a><span>{text}</span>
        </li>
    );
}

function Branches({ of, parent }: { of: Branch[]; parent: string | null }) {
    return of.length > 0 && (
        <ul class="branches" aria-label={`Regions that pull from ${parent ?? 'the hub'}`}>
            {of.map(({ key, regions, below, isCompact = false }) => (
                <li key={key}>
                    <span class={`edge ${regions.every(isCutOff) ? `cut ${regions[0]!.level}` : ''}`} aria-hidden="true" />
                    {regions.length > 1
                        ? <Group regions={regions} parent={parent} isCompact={isCompact} />
                        : <Region region={regions[0]!} parent={parent} />}
                    <Branches of={below} parent={regions[0]!.region} />
                </li>
            ))}
        </ul>
    );
}

const lagOf = (region: RegionSummary) => shownLag(region.lagRevisions, region.lag);

/** Whether the line in the picture is a short cut, which leaves out a region on the path. */
const isIndirect = (region: RegionSummary, parent: string | null) => region.upstream !== null && region.upstream !== parent;

function Region({ region, parent }: { region: RegionSummary; parent: string | null }) {
    const lag = lagOf(region);
    const fault = furtherFaultOf(region);
    const isSilent = region.level === 'silent';
    return (
        <div class={`tile ${region.level}`}>
            <div class="first">
                <LevelMark level={region.level} /><a href={to.region(region.region)}>{region.region}</a>
                <span>{region.state}</span>
            </div>
            <small>
                {isSilent && 'no contact'}
                {!isSilent && (fault === null ? many(region.nodes + region.silentNodes, 'node') : <b>{fault}</b>)}
                {lag !== null && ` · lag ${duration(lag)}`}
                {isIndirect(region, parent) && ` · via ${region.upstream}`}
                {!isSilent && <> <Old seconds={region.age + silence.value} /></>}
            </small>
        </div>
    );
}

function Group({ regions, parent, isCompact }: { regions: RegionSummary[]; parent: string | null; isCompact: boolean }) {
    const { level, faults } = regions[0]!;
    const names = regions.map(({ region }) => region);
    const lags = regions.flatMap(region => lagOf(region) ?? []);
    const indirect = regions.filter(region => isIndirect(region, parent)).length;
    return (
        <div class={`tile group ${level}`}>
            <div class="first">
                <LevelMark level={level} /><b>{count(regions.length)} regions</b>
                <span>
                    {faults[0]?.label ?? (level === 'ok' ? 'healthy' : 'need attention')}
                    {lags.length === regions.length && ` · worst lag ${duration(Math.max(...lags))}`}
                    {indirect > 0 && ` · ${count(indirect)} via other regions`}
                </span>
            </div>
            {!isCompact
                ? <div class="names">{names.toSorted(byName).map(region => <a key={region} href={to.region(region)}>{region}</a>)}</div>
                : <div class="squares" aria-hidden="true">{names.map(region => <i key={region} title={region} />)}</div>}
        </div>
    );
}
