package dev.belay.persistence.kryo;

import com.esotericsoftware.kryo.Kryo;
import com.esotericsoftware.kryo.KryoException;
import com.esotericsoftware.kryo.Serializer;
import com.esotericsoftware.kryo.io.Input;
import com.esotericsoftware.kryo.io.Output;
import dev.belay.model.WireNames;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;

/**
 * Replacements for some of Kryo's built-in serializers. The built-in versions allocate memory
 * without validating the length, depend on the order of enum constants, or depend on a collection's
 * implementation class. Deserialized collections are immutable.
 */
final class ValueSerializers {
    private ValueSerializers() {}

    private static int readLength(Input in) {
        int length = in.readVarInt(true);
        int remaining = in.limit() - in.position();
        if (length < 0 || length > remaining) {
            throw new KryoException(
                    "Expected "
                            + length
                            + " more bytes or items, but "
                            + remaining
                            + " bytes are left");
        }
        return length;
    }

    private static byte[] readBytes(Input in) {
        return in.readBytes(readLength(in));
    }

    static final class StringSerializer extends Serializer<String> {
        StringSerializer() {
            super(false, true);
        }

        @Override
        public void write(Kryo kryo, Output out, String text) {
            var bytes = text.getBytes(StandardCharsets.UTF_8);
            out.writeVarInt(bytes.length, true);
            out.writeBytes(bytes);
        }

        @Override
        public String read(Kryo kryo, Input in, Class<? extends String> type) {
            return new String(readBytes(in), StandardCharsets.UTF_8);
        }
    }

    static final class ByteArraySerializer extends Serializer<byte[]> {
        @Override
        public void write(Kryo kryo, Output out, byte[] bytes) {
            out.writeVarInt(bytes.length, true);
            out.writeBytes(bytes);
        }

        @Override
        public byte[] read(Kryo kryo, Input in, Class<? extends byte[]> type) {
            return readBytes(in);
        }
    }

    static final class UuidSerializer extends Serializer<UUID> {
        @Override
        public void write(Kryo kryo, Output out, UUID uuid) {
            out.writeLong(uuid.getMostSignificantBits());
            out.writeLong(uuid.getLeastSignificantBits());
        }

        @Override
        public UUID read(Kryo kryo, Input in, Class<? extends UUID> type) {
            return new UUID(in.readLong(), in.readLong());
        }
    }

    /**
     * Writes enum constants by wire name. Stored values remain readable when constants are added or
     * reordered, but not when a wire name changes.
     */
    static final class EnumSerializer extends Serializer<Object> {
        private final Map<String, Object> constants = new HashMap<>();
        private final Map<Object, String> wireNames = new HashMap<>();
        private final String enumName;

        EnumSerializer(Class<?> type) {
            super(false, true);
            enumName = type.getName();
            for (var constant : type.getEnumConstants()) {
                var name = WireNames.of((Enum<?>) constant);
                if (constants.put(name, constant) != null) {
                    throw new IllegalArgumentException(enumName + " has duplicate wire names");
                }
                wireNames.put(constant, name);
            }
        }

        @Override
        public void write(Kryo kryo, Output out, Object constant) {
            kryo.writeObject(out, wireNames.get(constant));
        }

        @Override
        public Object read(Kryo kryo, Input in, Class<?> type) {
            var name = kryo.readObject(in, String.class);
            var constant = constants.get(name);
            if (constant == null) {
                throw new KryoException(enumName + " has no constant " + name);
            }
            return constant;
        }
    }

    private static void writeAll(Kryo kryo, Output out, Collection<?> items) {
        out.writeVarInt(items.size(), true);
        items.forEach(item -> kryo.writeClassAndObject(out, item));
    }

    private static <C extends Collection<Object>> C readAll(Kryo kryo, Input in, C target) {
        for (int remaining = readLength(in); remaining > 0; remaining--) {
            target.add(kryo.readClassAndObject(in));
        }
        return target;
    }

    static final class ListSerializer extends Serializer<List<?>> {
        @Override
        public void write(Kryo kryo, Output out, List<?> list) {
            writeAll(kryo, out, list);
        }

        @Override
        public List<?> read(Kryo kryo, Input in, Class<? extends List<?>> type) {
            return List.copyOf(readAll(kryo, in, new ArrayList<>()));
        }
    }

    static final class SetSerializer extends Serializer<Set<?>> {
        @Override
        public void write(Kryo kryo, Output out, Set<?> set) {
            writeAll(kryo, out, set);
        }

        @Override
        public Set<?> read(Kryo kryo, Input in, Class<? extends Set<?>> type) {
            return Collections.unmodifiableSet(readAll(kryo, in, new LinkedHashSet<>()));
        }
    }

    static final class MapSerializer extends Serializer<Map<?, ?>> {
        @Override
        public void write(Kryo kryo, Output out, Map<?, ?> map) {
            out.writeVarInt(map.size(), true);
            map.forEach((key, value) -> {
                kryo.writeClassAndObject(out, key);
                kryo.writeClassAndObject(out, value);
            });
        }

        @Override
        public Map<?, ?> read(Kryo kryo, Input in, Class<? extends Map<?, ?>> type) {
            var map = new LinkedHashMap<Object, Object>();
            for (int remaining = readLength(in); remaining > 0; remaining--) {
                map.put(kryo.readClassAndObject(in), kryo.readClassAndObject(in));
            }
            return Collections.unmodifiableMap(map);
        }
    }
}
