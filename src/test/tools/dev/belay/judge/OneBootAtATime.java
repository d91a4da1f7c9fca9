package dev.belay.judge;

import dev.belay.judge.Question.Answer;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * A VM never runs twice: no boot of its guest answers what was asked after a later boot had
 * answered. Asked outside and in each server's own network, as a copy may be cut off with its
 * server.
 */
final class OneBootAtATime implements Rule {
    private static final String NAME = "one boot at a time";

    /**
     * An answer that tells which boot of the guest gave it.
     *
     * @param from where the client was
     */
    private record Sighting(String boot, String from, long asked, Answer answer) {}

    @Override
    public List<Violation> broken(History history) {
        return history.vms().stream()
                .flatMap(vm -> broken(vm, sightings(history, vm)).stream())
                .toList();
    }

    /** What clients saw of this VM, in the order of the answers. */
    private static List<Sighting> sightings(History history, String vm) {
        return history.questions().stream()
                .filter(question -> question.vm().equals(vm) && question.port() == Question.LIFE)
                .flatMap(question ->
                        question.answer().stream()
                                .map(answer ->
                                        new Sighting(
                                                answer.text().split(" ", 2)[0],
                                                question.from(),
                                                question.asked(),
                                                answer)))
                .sorted((a, b) -> Long.compare(a.answer().at(), b.answer().at()))
                .toList();
    }

    private static List<Violation> broken(String vm, List<Sighting> sightings) {
        Map<String, Sighting> first = new LinkedHashMap<>();
        sightings.forEach(seen -> first.putIfAbsent(seen.boot(), seen));
        var boots = List.copyOf(first.values());
        var found = new ArrayList<Violation>();
        for (var seen : sightings) {
            int born = boots.indexOf(first.get(seen.boot()));
            boots.stream()
                    .skip(born + 1L)
                    .filter(later -> later.answer().at() < seen.asked())
                    .findFirst()
                    .ifPresent(later ->
                            found.add(
                                    new Violation(
                                            NAME,
                                            seen.answer().at(),
                                            vm,
                                            "boot %s replied on network '%s' to a request sent %d ms after boot %s had replied on '%s'"
                                                    .formatted(
                                                            seen.boot(),
                                                            seen.from(),
                                                            (seen.asked() - later.answer().at())
                                                                    / 1_000_000,
                                                            later.boot(),
                                                            later.from()))));
        }
        return found;
    }
}
