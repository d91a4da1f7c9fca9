package dev.belay.feature.vm;

import dev.belay.decision.Remains;
import dev.belay.decision.VmInput;
import dev.belay.decision.vm.state.VmState;
import dev.belay.http.Problem.Code;
import dev.belay.http.ProblemException;
import dev.belay.http.Query;
import dev.belay.model.DiskSpec;
import dev.belay.model.Epoch;
import dev.belay.model.ServerName;
import dev.belay.model.VmName;
import dev.belay.model.VmSpec;
import dev.belay.replica.DiskFile;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * Whether a new VM goes on with the mirrored disks of an earlier one.
 *
 * @param of the earlier VM's newest epoch; empty: there is only one that left any
 * @param from the earlier VM's name; empty: it is the new one's
 */
record OldDisks(boolean wanted, Optional<Epoch> of, Optional<VmName> from) {
    static final String DISKS = "disks";
    static final String OF = "of";
    private static final Pattern EPOCH = Pattern.compile("e([0-9]{1,18})");

    static OldDisks of(Query query) {
        var from = query.text(OF).map(VmResource::name);
        var text = query.text(DISKS).orElse(from.isPresent() ? "kept" : "new");
        var epoch = EPOCH.matcher(text);
        if (epoch.matches()) {
            return new OldDisks(true, Optional.of(new Epoch(Long.parseLong(epoch.group(1)))), from);
        }
        if (text.equals("new") && from.isPresent()) {
            throw new ProblemException(
                    Code.INVALID_PARAMETER,
                    "Parameter of=%s requires disks=kept and cannot be combined with disks=new. Nothing was changed."
                            .formatted(from.get()),
                    "Remove one of the two parameters.");
        }
        return switch (text) {
            case "new" -> new OldDisks(false, Optional.empty(), Optional.empty());
            case "kept" -> new OldDisks(true, Optional.empty(), from);
            default ->
                    throw new ProblemException(
                            Code.INVALID_PARAMETER,
                            "Parameter 'disks' must be new, kept, or the last epoch of a deleted VM (such as e7), not '%s'. Nothing was changed."
                                    .formatted(Query.shown(text)),
                            "Use disks=kept to reuse the mirrored disks of the previous VM with this name.");
        };
    }

    /** The same specifications; cloud-init knows the guest whose disks they go on with. */
    SpecBody.Specs known(SpecBody.Specs specs) {
        return from.map(earlier ->
                        new SpecBody.Specs(
                                specs.all().stream()
                                        .map(spec ->
                                                spec.withCloudInit(
                                                        spec.cloudInit()
                                                                .map(wish ->
                                                                        wish.startedAs(earlier))))
                                        .toList(),
                                specs.several()))
                .orElse(specs);
    }

    VmInput.Request create(VmSpec spec, boolean start, VmInput.Left left) {
        return new VmInput.CreateWithDisks(spec, start, of, left);
    }

    /** The disks that the user means; none where that is not clear. */
    List<Remains> meant(List<Remains> left) {
        var all = left.stream().filter(remains -> !remains.taken()).toList();
        return of.map(epoch -> all.stream().filter(one -> one.last().equals(epoch)).toList())
                .orElse(all.size() == 1 ? all : List.of());
    }

    /**
     * What a deleted VM left and is still there.
     *
     * @param files on the servers that answer
     */
    static VmInput.Left left(VmName vm, VmState state, Map<ServerName, List<DiskFile>> files) {
        return switch (state) {
            case VmState.Absent absent ->
                    new VmInput.Left(
                            vm,
                            absent.remains().stream()
                                    .filter(remains -> isThere(vm, remains, files))
                                    .toList());
            case VmState.Present _ ->
                    throw new ProblemException(
                            Code.CONFLICT,
                            "VM '%s' still exists and needs its disks. Nothing was changed."
                                    .formatted(vm),
                            "Stop and delete it first (its disks are kept): belay vm delete " + vm);
        };
    }

    /**
     * Whether files of these disks are still there, as somebody may have removed them. If a server
     * that had the newest does not answer, nobody knows, and they count as there.
     */
    private static boolean isThere(
            VmName vm, Remains remains, Map<ServerName, List<DiskFile>> files) {
        return !files.keySet().containsAll(remains.newest())
                || files.values().stream()
                        .flatMap(List::stream)
                        .filter(file -> file.vm().equals(vm))
                        .anyMatch(file -> DiskFileView.isOf(remains, file));
    }

    /** Tells which old disks a new VM did not go on with, and how it could. */
    static Optional<String> left(VmState state, Map<ServerName, List<DiskFile>> files) {
        return state instanceof VmState.Present present
                        && !present.vm().spec().mirroredDisks().isEmpty()
                ? present.vm().past().kept().stream()
                        .filter(remains -> !remains.taken())
                        .filter(remains -> isThere(present.vm().spec().name(), remains, files))
                        .findFirst()
                        .filter(_ -> present.vm().past().heirTo().isEmpty())
                        .map(remains -> left(present.vm().spec(), remains))
                : Optional.empty();
    }

    private static String left(VmSpec spec, Remains remains) {
        return "A previous VM named '%1$s' left orphaned disks: %2$s (up to date on %3$s). They are kept, but this VM does not use them. To reuse them, run belay vm show %1$s --json > <file>, belay vm delete %1$s --force, then belay vm create -f <file> --with-old-disks=%4$s. To list or remove them: belay vm disks."
                .formatted(
                        spec.name(),
                        remains.disks().stream()
                                .map(DiskSpec::name)
                                .collect(Collectors.joining(", ")),
                        remains.newest().stream()
                                .map(ServerName::value)
                                .collect(Collectors.joining(" and ")),
                        remains.last());
    }
}
