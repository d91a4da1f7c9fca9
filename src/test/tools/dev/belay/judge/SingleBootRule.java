package dev.belay.judge;

import dev.belay.judge.ClientRequest.Reply;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * A VM never runs twice: no boot of its guest answers what was asked after a later boot had
 * answered. Asked outside and in each server's own network, as a copy may be cut off with its
 * server.
 */
final class SingleBootRule implements HistoryRule {
    private static final String NAME = "one boot at a time";

    /**
     * An answer that tells which boot of the guest gave it.
     *
     * @param network where the client was
     */
    private record BootReply(String bootId, String network, long sentAt, Reply reply) {}

    @Override
    public List<Violation> check(ChaosHistory history) {
        return history.vms().stream()
                .flatMap(vm -> checkVm(vm, bootReplies(history, vm)).stream())
                .toList();
    }

    /** What clients saw of this VM, in the order of the answers. */
    private static List<BootReply> bootReplies(ChaosHistory history, String vm) {
        return history.requests().stream()
                .filter(request -> request.vm().equals(vm) && request.port() == ClientRequest.BOOT_ID_PORT)
                .flatMap(request ->
                        request.reply().stream()
                                .map(reply ->
                                        new BootReply(
                                                reply.text().split(" ", 2)[0],
                                                request.network(),
                                                request.sentAt(),
                                                reply)))
                .sorted((a, b) -> Long.compare(a.reply().at(), b.reply().at()))
                .toList();
    }

    private static List<Violation> checkVm(String vm, List<BootReply> bootReplies) {
        Map<String, BootReply> firstReplyByBoot = new LinkedHashMap<>();
        bootReplies.forEach(bootReply -> firstReplyByBoot.putIfAbsent(bootReply.bootId(), bootReply));
        var firstReplies = List.copyOf(firstReplyByBoot.values());
        var violations = new ArrayList<Violation>();
        for (var bootReply : bootReplies) {
            int bootIndex = firstReplies.indexOf(firstReplyByBoot.get(bootReply.bootId()));
            firstReplies.stream()
                    .skip(bootIndex + 1L)
                    .filter(newerBoot -> newerBoot.reply().at() < bootReply.sentAt())
                    .findFirst()
                    .ifPresent(newerBoot ->
                            violations.add(
                                    new Violation(
                                            NAME,
                                            bootReply.reply().at(),
                                            vm,
                                            "boot %s replied on network '%s' to a request sent %d ms after boot %s had replied on '%s'"
                                                    .formatted(
                                                            bootReply.bootId(),
                                                            bootReply.network(),
                                                            (bootReply.sentAt() - newerBoot.reply().at())
                                                                    / 1_000_000,
                                                            newerBoot.bootId(),
                                                            newerBoot.network()))));
        }
        return violations;
    }
}
