package dev.belay.qemu.lockstep;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

class HugePagesTest {
    private static final long GIB = 1L << 30;

    /**
     * The input is from /proc/PID/smaps, where the flag "hg" marks a mapping that already has
     * MADV_HUGEPAGE.
     */
    @Test
    void selectsOnlyLargeAnonymousMappingsWithoutHugePageAdvice() {
        assertThat(
                        HugePages.findSmallPageRanges(
                                List.of(
                                        "7f5e77e00000-7f5ef7e00000 rw-p 00000000 00:00 0 ",
                                        "Size:            2097152 kB",
                                        "VmFlags: rd wr mr mw me ac dd sd ",
                                        "7f5f77e00000-7f5ff7e00000 rw-p 00000000 00:00 0 ",
                                        "VmFlags: rd wr mr mw me ac sd hg ",
                                        "7f6f00000000-7f6f7ffff000 rwxp 00000000 00:00 0 ",
                                        "VmFlags: rd wr ex mr mw me ac sd ",
                                        "7f7f40000000-7f7f40021000 rw-p 00000000 00:00 0 ",
                                        "VmFlags: rd wr mr mw me ac sd ",
                                        "55d0c0000000-55d1c0000000 rw-p 00000000 00:00 0 [heap]",
                                        "VmFlags: rd wr mr mw me ac sd ",
                                        "7f8f50000000-7f9f60000000 rw-p 00000000 fe:00 42 /a/disk",
                                        "VmFlags: rd wr mr mw me ac sd "),
                                GIB))
                .containsExactly(new HugePages.Range(0x7f5e77e00000L, 0x7f5ef7e00000L));
    }

    @Test
    void selectsMappingOnlyAfterItsFirstWrite() {
        assertThat(HugePages.findSmallPageRanges(mappingWithWrittenKiB(0), GIB)).isEmpty();
        assertThat(HugePages.findSmallPageRanges(mappingWithWrittenKiB(40), GIB)).hasSize(1);
    }

    private static List<String> mappingWithWrittenKiB(int size) {
        return List.of(
                "7f5e77e00000-7f5ef7e00000 rw-p 00000000 00:00 0 ",
                "Anonymous:      %8d kB".formatted(size),
                "VmFlags: rd wr mr mw me ac dd sd ");
    }
}
