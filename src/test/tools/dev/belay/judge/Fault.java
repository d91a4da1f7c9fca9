package dev.belay.judge;

import java.util.List;

/**
 * Something that was done to the cluster.
 *
 * @param kind in a word
 * @param on the nodes that it touched
 * @param of the guests that it touched itself, as an operator's order does
 * @param about the VM for whose sake it was chosen; empty: none
 * @param from when it was begun
 * @param to when it was mended; the greatest number: never
 * @param refused as far as is known it did not come to pass
 */
record Fault(
        String kind,
        List<String> on,
        List<String> of,
        String about,
        long from,
        long to,
        boolean refused) {
    static final long NEVER = Long.MAX_VALUE;

    /** Whether the fault was tried. An order that is refused counts, too, as that is an answer. */
    boolean wasTried() {
        return !refused || !of.isEmpty();
    }

    Fault mended(long at) {
        return new Fault(kind, on, of, about, from, at, refused);
    }

    Fault asRefused() {
        return new Fault(kind, on, of, about, from, to, true);
    }

    boolean goesOnWithin(long begin, long end) {
        return from <= end && to >= begin;
    }
}
