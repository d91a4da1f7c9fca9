package dev.belay.os;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.SymbolLookup;
import java.lang.foreign.ValueLayout;
import java.lang.invoke.MethodHandle;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.NoSuchElementException;
import java.util.Objects;
import java.util.Optional;
import java.util.function.BiFunction;

/**
 * Hashes large files with the operating system's OpenSSL library, which is faster here than the
 * JDK. The JDK uses the CPU's SHA instructions only under the optimizing JIT compiler, and Belay
 * turns that compiler off to save memory.
 */
@SuppressWarnings("restricted") // The launcher enables native access.
public final class NativeDigest extends MessageDigest {
    private static final int MAX_DIGEST_BYTES = 64;
    private static final int BUFFER_BYTES = 64 * 1024;
    private static final Optional<Library> OPENSSL =
            load("libcrypto.so.3").or(() -> load("libcrypto.so.1.1"));

    private record Library(
            MethodHandle getDigestByName,
            MethodHandle newContext,
            MethodHandle freeContext,
            MethodHandle init,
            MethodHandle update,
            MethodHandle finish) {}

    private final Library library;
    private final MemorySegment digestType;
    private final MemorySegment context;
    private final MemorySegment buffer;

    /**
     * Returns a digest for an algorithm such as "SHA-256", falling back to the JDK if OpenSSL is
     * unavailable.
     */
    public static MessageDigest of(String algorithm) {
        try {
            return new NativeDigest(OPENSSL.orElseThrow(IllegalStateException::new), algorithm);
        } catch (IllegalStateException _) {
            try {
                return MessageDigest.getInstance(algorithm);
            } catch (NoSuchAlgorithmException e) {
                throw new IllegalArgumentException("Unknown hash algorithm " + algorithm, e);
            }
        }
    }

    private NativeDigest(Library library, String algorithm) {
        super(algorithm);
        this.library = library;
        var arena = Arena.ofAuto();
        digestType =
                (MemorySegment)
                        call(
                                library.getDigestByName(),
                                arena.allocateFrom(algorithm.replace("-", "")));
        context =
                ((MemorySegment) call(library.newContext()))
                        .reinterpret(arena, pointer -> call(library.freeContext(), pointer));
        buffer = arena.allocate(BUFFER_BYTES);
        engineReset();
    }

    private static Optional<Library> load(String name) {
        try {
            var symbols = SymbolLookup.libraryLookup(name, Arena.global());
            BiFunction<String, FunctionDescriptor, MethodHandle> lookup =
                    (symbol, signature) ->
                            Linker.nativeLinker()
                                    .downcallHandle(symbols.findOrThrow(symbol), signature);
            var threePointerSignature = FunctionDescriptor.of(JAVA_INT, ADDRESS, ADDRESS, ADDRESS);
            return Optional.of(
                    new Library(
                            lookup.apply(
                                    "EVP_get_digestbyname",
                                    FunctionDescriptor.of(ADDRESS, ADDRESS)),
                            lookup.apply("EVP_MD_CTX_new", FunctionDescriptor.of(ADDRESS)),
                            lookup.apply("EVP_MD_CTX_free", FunctionDescriptor.ofVoid(ADDRESS)),
                            lookup.apply("EVP_DigestInit_ex", threePointerSignature),
                            lookup.apply(
                                    "EVP_DigestUpdate",
                                    FunctionDescriptor.of(JAVA_INT, ADDRESS, ADDRESS, JAVA_LONG)),
                            lookup.apply("EVP_DigestFinal_ex", threePointerSignature)));
        } catch (IllegalArgumentException | IllegalCallerException | NoSuchElementException _) {
            return Optional.empty();
        }
    }

    /** Calls an OpenSSL function that reports failure by returning zero or a null pointer. */
    private static Object call(MethodHandle function, Object... arguments) {
        Object result;
        try {
            result = function.invokeWithArguments(arguments);
        } catch (Throwable e) {
            throw new IllegalStateException("Cannot call OpenSSL", e);
        }
        if (Objects.equals(result, 0) || MemorySegment.NULL.equals(result)) {
            throw new IllegalStateException("OpenSSL could not compute a hash");
        }
        return result;
    }

    @Override
    protected void engineUpdate(byte input) {
        engineUpdate(new byte[] {input}, 0, 1);
    }

    @Override
    protected void engineUpdate(byte[] input, int offset, int length) {
        for (int processed = 0; processed < length; processed += BUFFER_BYTES) {
            int chunkSize = Math.min(BUFFER_BYTES, length - processed);
            MemorySegment.copy(
                    input, offset + processed, buffer, ValueLayout.JAVA_BYTE, 0, chunkSize);
            call(library.update(), context, buffer, (long) chunkSize);
        }
    }

    @Override
    protected byte[] engineDigest() {
        var lengthOut = buffer.asSlice(MAX_DIGEST_BYTES);
        call(library.finish(), context, buffer, lengthOut);
        engineReset();
        return buffer.asSlice(0, lengthOut.get(JAVA_INT, 0)).toArray(ValueLayout.JAVA_BYTE);
    }

    @Override
    protected void engineReset() {
        call(library.init(), context, digestType, MemorySegment.NULL);
    }
}
