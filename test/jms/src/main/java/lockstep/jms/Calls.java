package lockstep.jms;

import java.lang.invoke.MethodType;
import java.lang.reflect.Constructor;
import java.lang.reflect.Executable;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.util.Arrays;
import java.util.Comparator;

/** Chooses a method by its name and its arguments, and calls it. */
final class Calls {
  private Calls() {}

  /** If the target is a class, the method is static, or is "new" for a constructor. */
  static Object invoke(Object target, String name, Object... arguments)
      throws ReflectiveOperationException {
    Class<?> type = target instanceof Class<?> named ? named : findExported(target.getClass());
    boolean isConstructor = name.equals("new");
    Executable[] all = isConstructor ? type.getConstructors() : type.getMethods();
    Executable chosen =
        Arrays.stream(all)
            .filter(one -> isConstructor || one.getName().equals(name))
            .filter(one -> accepts(one.getParameterTypes(), arguments))
            .min(Comparator.comparing(Executable::toString))
            .orElseThrow(() -> new NoSuchMethodException(type.getName() + "." + name));
    Class<?>[] parameters = chosen.getParameterTypes();
    Object[] converted = new Object[arguments.length];
    Arrays.setAll(converted, i -> convert(parameters[i], arguments[i]));
    return chosen instanceof Constructor<?> constructor
        ? constructor.newInstance(converted)
        : ((Method) chosen).invoke(target, converted);
  }

  /** Reflection cannot call the JDK's internal classes, such as that of a TLS socket. */
  private static Class<?> findExported(Class<?> type) {
    boolean isExported = type.getModule().isExported(type.getPackageName());
    return isExported ? type : findExported(type.getSuperclass());
  }

  private static boolean accepts(Class<?>[] parameters, Object[] arguments) {
    boolean accepts = parameters.length == arguments.length;
    for (int i = 0; accepts && i < parameters.length; i++) {
      accepts = fits(parameters[i], arguments[i]);
    }
    return accepts;
  }

  private static boolean fits(Class<?> parameter, Object argument) {
    if (argument == null) {
      return !parameter.isPrimitive();
    }
    if (argument instanceof InvocationHandler) {
      // ActiveMQ's client refuses this listener of JMS 2.0, and has its own in the same place.
      return parameter.isInterface() && !parameter.getSimpleName().equals("CompletionListener");
    }
    Class<?> boxed = MethodType.methodType(parameter).wrap().returnType();
    return boxed.isInstance(argument) || (parameter == long.class && argument instanceof Integer);
  }

  private static Object convert(Class<?> parameter, Object argument) {
    return argument instanceof InvocationHandler callback
        ? Proxy.newProxyInstance(Calls.class.getClassLoader(), new Class<?>[] {parameter}, callback)
        : argument;
  }
}
