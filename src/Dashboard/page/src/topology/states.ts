// The state of a region or a hub member in a few words. All pages take it from here, so that they agree.
import type { HubSummary, Level, RegionSummary } from '../api';

export interface State {
    level: Level;
    text: string;
}

export const notKnown: State = { level: 'unspecified', text: 'not known' };

/** The state of a region already names these faults, if all its nodes have them. */
const replicationFaults = ['Paused', 'Disconnected', 'Lagging', 'NoData', 'ReplicationStopped', 'StorageFailed', 'Corrupted'];

/** The worst fault of a region, unless its state says the same. */
export function furtherFaultOf(region: RegionSummary): string | null {
    const fault = region.faults[0];
    if (fault === undefined || region.level === 'silent' || region.nodes === 0) {
        return null;
    }

    const affected = region.faults.filter(other => other.kind === fault.kind).length;
    if (replicationFaults.includes(fault.kind) && affected >= region.nodes) {
        return null;
    }

    if (fault.node === null) {
        return fault.label;
    }

    return affected > 1 ? `several nodes: ${fault.label}` : `${fault.node}: ${fault.label}`;
}

/** Whether changes do not flow into a region, or the hub does not know that they do. */
export function isCutOff(region: RegionSummary): boolean {
    return region.level === 'silent' || region.level === 'failed' || ['disconnected', 'paused'].includes(region.state);
}

export function stateOfHub(hub: HubSummary | null): State {
    if (hub === null || hub.level === 'silent') {
        return { level: hub?.level ?? 'failed', text: 'unreachable' };
    }

    if (hub.leader === null) {
        return { level: 'failed', text: 'no leader' };
    }

    if (hub.missing.length > 0) {
        return { level: 'attention', text: `${hub.members.length - hub.missing.length} of ${hub.members.length} up` };
    }

    return { level: hub.level, text: hub.level === 'ok' ? 'healthy' : 'needs attention' };
}

export function stateOfMember(hub: HubSummary | null, name: string): State {
    if (hub === null || hub.level === 'silent') {
        return notKnown;
    }

    const fault = hub.faults.find(one => one.node === name);
    if (hub.missing.includes(name)) {
        return { level: fault?.level ?? 'attention', text: fault && fault.kind !== 'Unspecified' ? fault.label : 'unreachable' };
    }

    if (fault !== undefined) {
        return { level: fault.level, text: hub.leader === name ? `leader, ${fault.label}` : fault.label };
    }

    if (!hub.members.includes(name)) {
        return { level: 'unspecified', text: 'not a member' };
    }

    if (hub.leader === null) {
        return { level: 'attention', text: 'no leader' };
    }

    return { level: 'ok', text: hub.leader === name ? 'leader' : 'follower' };
}
