// Server-sent events. `EventSource` would say neither why it was refused nor that the line is dead.
import { createParser, type EventSourceMessage } from 'eventsource-parser';
import { ask, noAnswer, pause, Problem } from './api';

/** The events of one answer. Throws `Problem` where it is refused, breaks off or is silent for too long. */
export async function* events(path: string, stop: AbortSignal, silenceSeconds = 60): AsyncGenerator<EventSourceMessage> {
    const dead = new AbortController();
    let timer = setTimeout(() => dead.abort(), silenceSeconds * 1000);
    const ended = AbortSignal.any([stop, dead.signal]);
    try {
        const response = await ask(path, { signal: ended, headers: { Accept: 'text/event-stream' }, seconds: silenceSeconds });
        const reader = response.body!.pipeThrough(new TextDecoderStream()).getReader();
        const parsed: EventSourceMessage[] = [];
        const parser = createParser({ onEvent: event => parsed.push(event) });
        for (;;) {
            const { done, value } = await reader.read();
            if (done) {
                return;
            }

            clearTimeout(timer);
            timer = setTimeout(() => dead.abort(), silenceSeconds * 1000);
            parser.feed(value);
            yield* parsed.splice(0);
        }
    } catch (error) {
        throw stop.aborted || error instanceof Problem ? error : noAnswer();
    } finally {
        clearTimeout(timer);
        dead.abort();
    }
}

/** Ends when the tab is looked at, or with `stop`. */
export const visible = (stop: AbortSignal) => new Promise<void>(resolve => {
    const look = () => {
        if (!document.hidden || stop.aborted) {
            document.removeEventListener('visibilitychange', look);
            stop.removeEventListener('abort', look);
            resolve();
        }
    };
    document.addEventListener('visibilitychange', look);
    stop.addEventListener('abort', look);
    look();
});

/**
 * Follows a stream until it is stopped: begins again after an error, after silence, and when the tab is looked at again.
 * @param path Asked anew each time, so that it can have the last position.
 * @param fail Told of each problem.
 * @returns Stops it.
 */
export function follow(path: () => string, hear: (event: EventSourceMessage) => void, fail: (problem: Problem) => void, silenceSeconds: number): () => void {
    const owner = new AbortController();
    const run = async () => {
        for (let failures = 0; !owner.signal.aborted;) {
            await visible(owner.signal);

            // A browser has six connections to a server for all of its tabs, so hidden ones give theirs back.
            const turn = new AbortController();
            document.addEventListener('visibilitychange', () => document.hidden && turn.abort(), { signal: turn.signal });
            try {
                for await (const event of events(path(), AbortSignal.any([owner.signal, turn.signal]), silenceSeconds)) {
                    failures = 0;
                    hear(event);
                }
            } catch (error) {
                if (!(error instanceof Problem)) {
                    if (owner.signal.aborted || turn.signal.aborted) {
                        continue;
                    }

                    throw error;
                }

                fail(error);
            } finally {
                turn.abort();
            }

            await pause(Math.min(5, ++failures), owner.signal);
        }
    };
    void run();
    return () => owner.abort();
}
