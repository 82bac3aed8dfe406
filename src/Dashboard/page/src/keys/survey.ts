// What the regions have answered about the key of the open page.
// Invariant: once a survey is complete, each statement of the page about that key's replication comes from `verdict`.
import { computed, signal } from '@preact/signals';
import { overview } from '../state';

export interface Answer {
    region: string;

    /** Null if the region lacks the key, or did not answer. */
    revision: number | null;
    sameAsHub: boolean | null;
    problem?: string | null;
}

export interface Survey {
    keyspace: string;

    /** The newest change of the key that the page knows. */
    revision: number;
    exists: boolean;
    answers: Answer[];

    /** Whether each region has been asked at least once. */
    isComplete: boolean;
}

export type RegionState = 'current' | 'behind' | 'unknown';

export const survey = signal<Survey | null>(null);

function stateOf(answer: Answer, { revision, exists }: Survey): RegionState {
    // Without the hub, the newest value is not known.
    if (answer.sameAsHub === null && !overview.value?.hub) {
        return 'unknown';
    }

    if (answer.problem) {
        // A region that the dashboard cannot reach still reports to the hub how far it has replicated.
        const report = [overview.value?.hub, ...overview.value?.regions ?? []].find(one => one?.region === answer.region);
        return exists && (report?.revision ?? 0) >= revision ? 'current' : 'unknown';
    }

    // To agree with the hub is not enough: the member that answered may not have applied the change yet.
    const hasChange = exists ? (answer.revision ?? 0) >= revision : answer.revision === null;
    return hasChange && answer.sameAsHub !== false ? 'current' : 'behind';
}

export const verdict = computed(() => {
    const asked = survey.value;
    if (asked === null) {
        return null;
    }

    const regions = asked.answers.map(answer => ({ ...answer, state: stateOf(answer, asked) }));
    return {
        ...asked, regions,
        behind: regions.filter(region => region.state === 'behind').map(({ region }) => region),
        isConfirmed: asked.isComplete && regions.length > 0 && regions.every(region => region.state === 'current'),
    };
});
