package dev.belay.lab;

import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Implements {@code belay lab damage}, a thin wrapper around {@link DiskCopy}. */
@Command(
        name = "damage",
        description = {
            "Damage one server's copy of a VM's mirrored disk.",
            "The VM may be running or stopped. `belay lab repair` does not undo the damage."
        })
final class DamageCommand implements Callable<Integer> {
    @Mixin private CommonOptions options = new CommonOptions();

    @Parameters(index = "0", paramLabel = "SERVER", description = "The server that has the copy.")
    private String server = "";

    @Parameters(index = "1", paramLabel = "VM", description = "VM name.")
    private String vm = "";

    @Option(
            names = "--how",
            paramLabel = "MODE",
            converter = LabConverters.DiskDamageConverter.class,
            description = {
                "truncate: shorten the file to --length.",
                "roll-back: put back the VM's directory as --remember saved it.",
                "delete: delete the file.",
                "corrupt: invert bytes on the drive, so that no timestamp changes.",
                "edit: invert bytes in the file, as another program would.",
                "unreadable: fail reads of the 4 KiB blocks in the range until they are rewritten. Requires `up --bad-sectors`."
            })
    private Optional<DiskDamage> damage = Optional.empty();

    @Option(
            names = "--remember",
            description = "Damage nothing, but save the VM's directory for a later roll-back.")
    private boolean remember;

    @Option(
            names = "--disk",
            paramLabel = "NAME",
            description = "Disk name (default: " + DiskCopy.DEFAULT_DISK + ").")
    private Optional<String> disk = Optional.empty();

    @Option(
            names = "--offset",
            paramLabel = "BYTES",
            converter = LabConverters.ByteCountConverter.class,
            description =
                    "For corrupt, edit and unreadable: the start of the range, such as 512 or 8M (default: 0).")
    private Optional<Long> offset = Optional.empty();

    @Option(
            names = "--length",
            paramLabel = "BYTES",
            converter = LabConverters.ByteCountConverter.class,
            description = {
                "The length of that range, up to 1M (default: 4K).",
                "For truncate: the length that remains (default: 0)."
            })
    private Optional<Long> length = Optional.empty();

    @Override
    public Integer call() {
        validateOptions();
        var copy = options.openLab().diskCopy(server, vm, disk.orElse(DiskCopy.DEFAULT_DISK));
        if (damage.isEmpty()) {
            copy.remember();
            return options.printAction(
                    server,
                    "remember",
                    "saved the directory of %s on %s for a roll-back".formatted(vm, server));
        }
        return options.printAction(server, damage.get().label(), apply(damage.get(), copy));
    }

    private void validateOptions() {
        if (remember == damage.isPresent()) {
            throw new LabUsageException("specify either --how MODE or --remember");
        }
        if (damage.isEmpty() || damage.get() == DiskDamage.ROLL_BACK) {
            reject(disk, "--disk", "covers all disks of the VM");
            reject(offset, "--offset", "covers all disks of the VM");
            reject(length, "--length", "covers all disks of the VM");
        } else if (damage.get() == DiskDamage.DELETE) {
            reject(offset, "--offset", "removes the whole file");
            reject(length, "--length", "removes the whole file");
        } else if (damage.get() == DiskDamage.TRUNCATE) {
            reject(offset, "--offset", "keeps the first --length bytes");
        }
    }

    private void reject(Optional<?> value, String option, String reason) {
        if (value.isPresent()) {
            throw new LabUsageException(
                    "omit %s, because %s %s"
                            .formatted(
                                    option,
                                    damage.map(DiskDamage::label).orElse("--remember"),
                                    reason));
        }
    }

    /** Damages the copy, and returns a description of the result. */
    private String apply(DiskDamage how, DiskCopy copy) {
        long from = offset.orElse(0L);
        long count = length.orElse(how == DiskDamage.TRUNCATE ? 0L : FileExtent.BLOCK_BYTES);
        var range = "bytes %d to %d of %s".formatted(from, from + count - 1, copy.file());
        return switch (how) {
            case TRUNCATE -> {
                copy.truncate(count);
                yield "truncated %s to %d bytes".formatted(copy.file(), count);
            }
            case ROLL_BACK -> {
                copy.rollBack();
                yield "rolled back the directory of %s on %s".formatted(vm, server);
            }
            case DELETE -> {
                copy.delete();
                yield "deleted " + copy.file();
            }
            case CORRUPT -> {
                copy.corrupt(from, count);
                yield "silently corrupted " + range;
            }
            case EDIT -> {
                copy.edit(from, count);
                yield "edited " + range;
            }
            case UNREADABLE -> {
                copy.makeUnreadable(from, count);
                yield "the blocks with %s are unreadable until they are rewritten".formatted(range);
            }
        };
    }
}
