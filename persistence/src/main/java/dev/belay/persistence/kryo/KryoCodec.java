package dev.belay.persistence.kryo;

import com.esotericsoftware.kryo.Kryo;
import com.esotericsoftware.kryo.io.Input;
import com.esotericsoftware.kryo.io.Output;
import com.esotericsoftware.kryo.util.Pool;
import dev.belay.cluster.ClusterVersion;
import java.io.NotSerializableException;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.IntSupplier;
import java.util.function.Supplier;
import org.apache.pekko.actor.typed.ActorRefResolver;

/** Objects to bytes and back, for a fixed set of types. Thread-safe; needs no actor system. */
public final class KryoCodec {
    private static final int FIRST_BUFFER = 512;
    private static final int LARGEST = 16 << 20;
    private static final int POOLED = 16;

    private final TypeTable types;
    private final KryoFactory factory;
    private final IntSupplier version;

    /** By the old parts that they read and write. */
    private final Map<List<OldPart<?>>, Pool<Kryo>> kryos = new ConcurrentHashMap<>();

    private final Pool<Output> outputs =
            new Pool<>(true, false, POOLED) {
                @Override
                protected Output create() {
                    return new Output(FIRST_BUFFER, LARGEST);
                }
            };

    /**
     * @param version that of the cluster
     */
    KryoCodec(
            TypeTable types,
            Supplier<ActorRefResolver> actorRefs,
            ClassLoader classLoader,
            IntSupplier version) {
        this.types = types;
        this.version = version;
        factory = new KryoFactory(types, actorRefs, classLoader);
    }

    private Pool<Kryo> kryos(List<OldPart<?>> parts) {
        return kryos.computeIfAbsent(
                parts,
                _ ->
                        new Pool<>(true, false, POOLED) {
                            @Override
                            protected Kryo create() {
                                var kryo = factory.create();
                                parts.forEach(part -> part.usedBy(kryo));
                                return kryo;
                            }
                        });
    }

    /**
     * A codec for values without actor references: tests of stored types.
     *
     * @throws IllegalArgumentException when ids, manifests or classes collide
     */
    public static KryoCodec of(Collection<? extends KryoTypes> types) {
        return new KryoCodec(
                TypeTable.of(types),
                () -> {
                    throw new IllegalStateException("Actor references require an actor system");
                },
                KryoCodec.class.getClassLoader(),
                () -> ClusterVersion.NEWEST);
    }

    /** The name under which {@code object} is written. */
    public String manifest(Object object) {
        return types.written(object)
                .manifest()
                .orElseThrow(() ->
                        new IllegalArgumentException(
                                "%s is not registered. Add it as persisted or message to a KryoTypes class in belay.kryo.types"
                                        .formatted(object.getClass().getName())));
    }

    /** Manifests that storage may hold, old ones included. */
    public List<String> persistedManifests() {
        return types.persistedManifests();
    }

    /** Whether {@code manifest} is only read, and upcast. */
    public boolean isUpcast(String manifest) {
        return types.reading(manifest).map(TypeTable.Reading::isUpcast).orElse(false);
    }

    /** The first cluster version in which all nodes understand this object. */
    public int needed(Object object) {
        return types.needed(object);
    }

    /**
     * @throws IllegalArgumentException when the class of the object or of a value in it is not
     *     registered
     * @throws IllegalStateException when there may be nodes that do not understand it
     */
    public byte[] toBytes(Object object) {
        int spoken = version.getAsInt();
        if (spoken < ClusterVersion.NEWEST && types.needed(object) > spoken) {
            throw new IllegalStateException(
                    "%s requires cluster version %d, but the cluster is at version %d. Older nodes could not read it"
                            .formatted(manifest(object), types.needed(object), spoken));
        }
        return toBytes(object, manifest(object));
    }

    /**
     * Writes the object in one of its forms.
     *
     * @param manifest of that form
     */
    public byte[] toBytes(Object object, String manifest) {
        var pool = kryos(types.reading(manifest).map(TypeTable.Reading::parts).orElse(List.of()));
        var kryo = pool.obtain();
        var out = outputs.obtain();
        boolean isWhole = false;
        try {
            out.reset();
            kryo.writeObject(out, types.written(object).value());
            isWhole = true;
            return out.toBytes();
        } catch (RuntimeException e) {
            throw new IllegalArgumentException(
                    "Cannot serialize %s: %s. Register its nested types in a KryoTypes class in belay.kryo.types"
                            .formatted(manifest, e.getMessage()),
                    e);
        } finally {
            // After a failure the Kryo's state is unknown, so it is left to the garbage collector.
            if (isWhole) {
                pool.free(kryo);
                outputs.free(out);
            }
        }
    }

    /**
     * @throws NotSerializableException when the manifest is unknown or the bytes are not exactly
     *     one object of it
     */
    public Object fromBytes(byte[] bytes, String manifest) throws NotSerializableException {
        var reading =
                types.reading(manifest)
                        .orElseThrow(() ->
                                new NotSerializableException(
                                        "Unknown manifest '%s': either a newer version wrote it, or its type is missing from belay.kryo.types"
                                                .formatted(manifest)));
        var object = read(bytes, manifest, reading);
        try {
            return reading.toPresent().apply(object);
        } catch (RuntimeException e) {
            throw unreadable(manifest, "upcaster failed: " + e.getMessage(), e);
        }
    }

    private Object read(byte[] bytes, String manifest, TypeTable.Reading reading)
            throws NotSerializableException {
        var pool = kryos(reading.parts());
        var kryo = pool.obtain();
        var in = new Input(bytes);
        Object object;
        try {
            object =
                    reading.isUpcast() && reading.type().isRecord()
                            ? kryo.readObject(in, reading.type(), SortedRecordSerializer.INSTANCE)
                            : kryo.readObject(in, reading.type());
        } catch (RuntimeException e) {
            throw unreadable(manifest, String.valueOf(e.getMessage()), e);
        }
        pool.free(kryo);
        if (object == null || in.position() != bytes.length) {
            throw unreadable(manifest, (bytes.length - in.position()) + " trailing bytes", null);
        }
        return object;
    }

    private static NotSerializableException unreadable(
            String manifest, String why, @org.jspecify.annotations.Nullable Throwable cause) {
        var failure =
                new NotSerializableException(
                        "Cannot deserialize '%s': %s".formatted(manifest, why));
        if (cause != null) {
            failure.initCause(cause);
        }
        return failure;
    }
}
