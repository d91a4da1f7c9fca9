package dev.belay.feature.vm;

import static org.assertj.core.api.Assertions.assertThat;

import dev.belay.backup.BackupDirectory;
import dev.belay.http.TestNode;
import dev.belay.input.NicAddresses;
import dev.belay.model.VmName;
import dev.belay.model.spec.DiskKind;
import dev.belay.model.spec.DiskSpec;
import dev.belay.model.spec.Firmware;
import dev.belay.model.spec.GuestOs;
import dev.belay.model.spec.Hardware;
import dev.belay.model.spec.VmSpec;
import dev.belay.qemu.host.StoredJson;
import dev.belay.spec.SpecFields;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.ObjectNode;

class HardwareApiTest {
    private static final String WEB_PATH = "/api/v1/vms/web";
    private static final String WINDOWS_FIELDS = ", system: windows, firmware: uefi";

    private final TestNode node = new TestNode();

    @AfterEach
    void close() {
        node.close();
    }

    private TestNode.Response sendSpec(String method, String path, String extraFields) {
        return node.send(
                method,
                path,
                "application/yaml",
                "{name: web, memoryMiB: 64, disks: [{name: root, kind: mirrored, sizeMiB: 8}]%s}"
                        .formatted(extraFields));
    }

    private JsonNode createStoppedVm(String extraFields) {
        var response = sendSpec("POST", "/api/v1/vms?start=false", extraFields);
        assertThat(response.status()).as(response.raw().body()).isEqualTo(201);
        return response.body();
    }

    @Test
    void warnsAboutDuplicateUuid() {
        var uuid = createStoppedVm("").path("uuid").asString();

        var duplicate =
                node.send(
                        "POST",
                        "/api/v1/vms?start=false",
                        "application/yaml",
                        "{name: twin, memoryMiB: 64, uuid: %s, disks: [{name: root, kind: mirrored, sizeMiB: 8}]}"
                                .formatted(uuid));

        assertThat(duplicate.body().path("warnings").toString())
                .contains("UUID is also used by VM 'web'");
    }

    @Test
    void newVmGetsCpuLevelAndUuidAndRngDevice() {
        var vm = createStoppedVm("");

        assertThat(vm.path("cpu").asString()).startsWith("x86-64-v");
        assertThat(vm.path("uuid").asString()).hasSize(36);
        assertThat(vm.path("rng").asBoolean()).isTrue();
        assertThat(vm.has("tpm") || vm.has("generationId")).isFalse();
    }

    @Test
    void newWindowsVmGetsTpmAndFreshGenerationId() {
        var oldGenerationId = "11111111-2222-3333-4444-555555555555";

        var vm = createStoppedVm(WINDOWS_FIELDS + ", generationId: " + oldGenerationId);

        assertThat(vm.at("/disks/1/name").asString()).isEqualTo("tpm-state");
        assertThat(vm.path("generationId").asString()).hasSize(36).isNotEqualTo(oldGenerationId);
    }

    /** A backup stores the output of {@code SpecFields.toJson}. */
    @Test
    void specFromBackupGetsNoNewHardware() {
        var legacySpec =
                VmSpec.of(new VmName("web"), 64)
                        .withGuestOs(GuestOs.WINDOWS)
                        .withFirmware(Firmware.UEFI)
                        .withDisks(
                                List.of(
                                        new DiskSpec(
                                                "root",
                                                DiskKind.MIRRORED,
                                                Optional.empty(),
                                                "raw",
                                                8)));

        node.send(
                "POST",
                "/api/v1/vms",
                "application/json",
                SpecFields.toJson(legacySpec).toString());

        assertThat(node.cluster.vms().getFirst().vm().spec().hardware())
                .isEqualTo(Hardware.UNSPECIFIED);
    }

    @Test
    void cpuAutoKeepsExistingCpuLevel() {
        createStoppedVm(", cpu: x86-64-v3");

        assertThat(sendSpec("PUT", WEB_PATH, ", cpu: auto").body().path("cpu").asString())
                .isEqualTo("x86-64-v3");
    }

    @Test
    void specWithoutHardwareFieldsChangesNothing() {
        createStoppedVm(WINDOWS_FIELDS);
        var originalSpec = node.cluster.vms().getFirst().vm().spec();

        assertThat(sendSpec("PUT", WEB_PATH, WINDOWS_FIELDS).status()).isEqualTo(202);
        assertThat(sendSpec("POST", "/api/v1/vms?ifMissing=true", WINDOWS_FIELDS).status())
                .isEqualTo(200);
        assertThat(
                        node.send(
                                        "PUT",
                                        WEB_PATH,
                                        "application/json",
                                        node.get(WEB_PATH).raw().body())
                                .status())
                .isEqualTo(202);

        assertThat(node.cluster.vms().getFirst().vm().spec()).isEqualTo(originalSpec);
    }

    @Test
    void legacyVmGetsNewHardwareOnlyOnRequest() {
        createStoppedVm(
                WINDOWS_FIELDS + ", cpu: none, uuid: none, rng: no, tpm: no, generationId: none");

        sendSpec("PUT", WEB_PATH, WINDOWS_FIELDS + ", cpus: 2");
        assertThat(node.cluster.vms().getFirst().vm().spec().hardware())
                .isEqualTo(Hardware.UNSPECIFIED);

        var changedVm =
                sendSpec("PUT", WEB_PATH, WINDOWS_FIELDS + ", cpu: auto, uuid: auto, tpm: yes")
                        .body();
        assertThat(changedVm.path("cpu").asString()).startsWith("x86-64-v");
        assertThat(changedVm.path("uuid").asString()).hasSize(36);
        assertThat(changedVm.path("disks")).hasSize(2);
        assertThat(sendSpec("PUT", WEB_PATH, WINDOWS_FIELDS + ", tpm: no").body().path("disks"))
                .hasSize(1);
    }

    @Test
    void cpuFlagsAreKeptUntilExplicitlyRemoved() {
        var vm = createStoppedVm(", cpu: \"EPYC,+pdpe1gb,+ibpb\"");

        assertThat(vm.path("cpu").asString()).isEqualTo("EPYC");
        assertThat(sendSpec("PUT", WEB_PATH, "").body().path("cpuFlags"))
                .map(JsonNode::asString)
                .containsExactly("ibpb", "pdpe1gb");
        assertThat(sendSpec("PUT", WEB_PATH, ", cpuFlags: none").body().has("cpuFlags")).isFalse();
    }

    @Test
    void nicKeepsMacAndSlotAcrossSpecUpdates() {
        var mac =
                createStoppedVm(", nics: [{bridge: br0}, {bridge: br1}]")
                        .at("/nics/1/mac")
                        .asString();
        var nicFields = ", nics: [{bridge: br1}]";

        var changedVm = sendSpec("PUT", WEB_PATH, nicFields).body();

        assertThat(changedVm.at("/nics/0/mac").asString())
                .isEqualTo(mac)
                .isEqualTo(NicAddresses.generateMac(new VmName("web"), 1));
        assertThat(changedVm.at("/nics/0/slot").asInt()).isEqualTo(1);
        assertThat(sendSpec("POST", "/api/v1/vms?ifMissing=true", nicFields).status())
                .isEqualTo(200);
        assertThat(
                        node.send("PUT", WEB_PATH, "application/json", changedVm.toString())
                                .body()
                                .path("nics"))
                .isEqualTo(changedVm.path("nics"));

        var clone = SpecFields.toJson(node.cluster.vms().getFirst().vm().spec());
        BackupDirectory.renameVmInSpec(clone, "clone", false);
        var nic =
                node.send("POST", "/api/v1/vms", "application/json", clone.toString())
                        .body()
                        .at("/nics/0");
        assertThat(nic.path("slot").asInt()).isEqualTo(1);
        assertThat(nic.path("mac").asString()).hasSize(17).isNotEqualTo(mac);
    }

    @Test
    void bootOrderIsEditableAndOneTimeBootIsNotPersisted() {
        createStoppedVm(", cdroms: [{name: rescue, image: /srv/rescue.iso}, {name: empty}]");

        assertThat(
                        node.send("PATCH", WEB_PATH, "application/yaml", "bootOrder: [empty]")
                                .body()
                                .path("bootOrder"))
                .map(JsonNode::asString)
                .containsExactly("empty", "root");
        var originalSpec = node.cluster.vms().getFirst().vm().spec();
        assertThat(bootOnceFrom("empty").raw().body()).contains("with an ISO: rescue");
        assertThat(bootOnceFrom("rescue").status()).isEqualTo(202);

        assertThat(node.cluster.vms().getFirst().vm().spec()).isEqualTo(originalSpec);
        assertThat(bootOnceFrom("rescue").raw().body()).contains("must be stopped");
        assertThat(
                        node.send("PATCH", WEB_PATH, "application/yaml", "bootOrder: [root]")
                                .body()
                                .path("pending")
                                .findValuesAsString("field"))
                .containsExactly("bootOrder");
    }

    @Test
    void readsStoredSpecThatPredatesSlotsAndCpuFlags() throws IOException {
        createStoppedVm("");
        var spec = node.cluster.vms().getFirst().vm().spec();
        ObjectNode storedJson = StoredJson.MAPPER.valueToTree(spec);
        storedJson.remove(List.of("slots", "bootOrder", "bootOnce"));
        storedJson.withObjectProperty("hardware").remove("cpuFlags");

        assertThat(StoredJson.MAPPER.readValue(storedJson.toString(), VmSpec.class))
                .isEqualTo(spec);
    }

    private TestNode.Response bootOnceFrom(String drive) {
        return node.send("POST", WEB_PATH + "/start?bootFrom=" + drive, "application/json", "");
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            textBlock =
                    """
                    cpu: 4                                   | set the number of CPUs with cpus
                    cpu: "qemu64,+vmx"                       | unsupported CPU flag
                    cpu: "qemu64,enforce=off"                | x86-64-v2
                    cpuFlags: [invtsc]                       | md-clear
                    bootOrder: [rot]                         | available: root
                    nics: [{bridge: br0, slot: 4}]           | nics[0].slot
                    cdroms: [{name: a, slot: 1}, {name: b, slot: 1}] | share slot 1
                    cpu: x86-64-v9                           | x86-64-v2
                    uuid: 1234                               | a UUID such as
                    timeZone: UTC                            | requires system: windows
                    system: windows, timeZone: Mars/Olympus  | America/New_York
                    nics: [{bridge: br0, vlan: 4095}]        | 4094
                    nics: [{bridge: br0, ipv6: "fd00::1"}]   | held
                    """)
    void rejectsInvalidValueAndDescribesValidValues(String field, String expected) {
        var response = sendSpec("POST", "/api/v1/vms", ", " + field);

        assertThat(response.status()).isEqualTo(422);
        assertThat(response.raw().body()).contains(expected);
    }
}
