### Spanish: the pages of users who sign in. Machine-translated from en/account.ftl.

## Before the sign-in.

welcome-title = Sus dispositivos VPN
welcome-lead = Inicie sesión para configurar la VPN en este dispositivo o gestionar sus otros dispositivos.
welcome-button = Iniciar sesión con la cuenta de empresa
session-ended = Su sesión ha terminado. Vuelva a iniciar sesión para continuar.
not-revoked = El dispositivo NO se ha revocado y todavía puede conectarse.
signed-out = Ha cerrado la sesión aquí. En un equipo compartido, cierre también la sesión de su cuenta de empresa.
not-signed-out = NO ha cerrado la sesión. Abra la página de sus dispositivos y ciérrela allí.
paste-instead = O pegue un enlace que haya recibido
sign-in-at = Inicie sesión en { $address } con un navegador para obtener su perfil VPN. Este servidor no acepta contraseñas.

## The list of devices.

signed-in-as = Sesión iniciada como { $user }
sign-out = Cerrar sesión
no-devices = Aún no tiene dispositivos.
device-unnamed = Dispositivo sin nombre
device-valid-until = Válido hasta el { $date }
device-expired = Caducó el { $date }
device-needs-profile = Este dispositivo necesita un perfil nuevo. Abra esta página en él y elija «Sustituir».
device-needs-room = Este dispositivo necesita un perfil nuevo. Revoque antes otro dispositivo o consulte a su administrador.
device-due = Este perfil caduca { $relative }.
device-never-connected = Este dispositivo no se ha conectado nunca. Si su perfil no llegó, elija «Sustituir».
device-from-administrator = Solo su administrador puede revocar este dispositivo.
device-name = Nombre del dispositivo
device-name-example = Por ejemplo: portátil del trabajo
device-rename = Cambiar el nombre
device-save = Guardar el nombre
device-renamed = Se ha cambiado el nombre del dispositivo.
device-replace = Sustituir
device-replace-text = Obtendrá un perfil nuevo, para el mismo dispositivo o para otro.
device-replace-revokes = El perfil anterior se revoca al importar o descargar el nuevo.
device-replace-button = Obtener el perfil nuevo
device-revoke = Revocar
device-revoke-text = Revoque un dispositivo que haya perdido o que ya no use. No se puede deshacer.
device-revoke-button = Revocar este dispositivo
device-revoked = El dispositivo está revocado. En caso de pérdida o robo, avise también a su administrador.
device-unchecked = La revocación está registrada, pero este servidor no pudo comprobar que el dispositivo está bloqueado. Si se perdió o fue robado, avise a su administrador.
device-still-connects = El dispositivo TODAVÍA puede conectarse: la revocación está registrada, pero no ha surtido efecto. Avise ahora a su administrador.
device-older-profile = Este perfil anterior todavía puede conectarse. Puede estar en el mismo dispositivo o en otro. Si también se ha perdido, revóquelo abajo o avise a su administrador.
device-older-certificate = Este perfil anterior todavía puede conectarse. Puede estar en el mismo dispositivo o en otro. Si también se ha perdido, avise a su administrador, que puede revocarlo.
device-old-profile = Perfil antiguo
device-replaced = Este perfil se ha sustituido por { $device }. Sigue funcionando hasta que caduque o se revoque.
device-old-revoked = El perfil antiguo está revocado.
device-successor-works = El perfil nuevo { $device } sigue funcionando. Si ha perdido el dispositivo, revoque también ese perfil.
device-link-works = Todavía tiene un enlace que funciona. En caso de pérdida o robo del dispositivo, alguien podría encontrarlo en su correo, así que pida a su administrador que lo revoque.
add-title = Añadir un dispositivo
add-count = Dispositivos en uso: { $used } de { $limit }.
over-limit = Dispositivos en uso: { $used }. El límite es { $limit }, así que no puede añadir un dispositivo, pero sí sustituir uno.
add-button = Añadir este dispositivo
limit-title = Ha alcanzado su límite de dispositivos
limit-text = Para configurar otro dispositivo, sustituya o revoque uno de los suyos.
limit-replaced-text = Para hacer sitio, revoque el perfil antiguo { $device }, que ya se ha sustituido.
limit-link-text = Primero sustituya o revoque uno de sus dispositivos.
replaces-device = Este enlace sustituye el dispositivo { $device }.
account-used-text = El perfil ya se descargó. Si no ha llegado, abra sus dispositivos y elija «Sustituir». Si no lo descargó usted, revoque allí el dispositivo.
account-new-link = Puede obtener un enlace nuevo en la página de sus dispositivos.
my-devices = Ver mis dispositivos

## Refusals: a title, and its text.

sign-in-unavailable = Ahora no es posible iniciar sesión
sign-in-unavailable-text = Inténtelo de nuevo en un momento. Si persiste, avise a su administrador.
sign-in-failed = No se pudo iniciar sesión
sign-in-lost-text = El inicio de sesión tardó demasiado, empezó en otro navegador o este navegador rechaza las cookies. Empiece de nuevo.
sign-in-denied-text = El inicio de sesión se canceló o el servicio de acceso de su empresa lo rechazó. Si necesita la VPN, consulte a su administrador.
sign-in-invalid-text = Este servidor no pudo aceptar la respuesta del servicio de acceso de su empresa. Si se repite, avise a su administrador.
no-access = No tiene acceso a la VPN
not-admitted-text = Su cuenta no está autorizada a usar la VPN. Pida acceso a su administrador.
too-many-groups-text = Su cuenta está en tantos grupos que el servicio de acceso no los enumeró. Avise a su administrador.
blocked-text = Su acceso está bloqueado. Consulte a su administrador.
access-ended-text = Su último día de acceso ya pasó. Consulte a su administrador.
needs-approval = Su administrador debe confirmar su cuenta
name-taken-text = El nombre { $user }, o uno muy parecido, ya se usa en esta VPN.
name-unusable-text = Su cuenta no tiene un nombre que esta VPN pueda usar.
name-unverified-text = La dirección de correo de su cuenta no está verificada.
names-unknown-text = Por ahora, este servidor no puede comprobar si su nombre ya está en uso.
send-code = Envíe este código a su administrador y después vuelva a iniciar sesión:
refused-account = Cuenta: { $user }
other-account = Iniciar sesión con otra cuenta
change-refused = No se ha cambiado nada
other-site-text = La solicitud no vino de su propia página de dispositivos, o esa página está desactualizada.
no-device-text = No tiene ese dispositivo. Puede que ya esté revocado.
bad-label-text = El nombre de un dispositivo debe ser una línea de { $limit } caracteres como máximo.
no-new-profile-text = Este servidor no puede darle un perfil por ahora. Consulte a su administrador.
change-unknown = El servidor no pudo terminar a tiempo
change-unknown-text = Revise sus dispositivos para ver si se hizo el cambio.
test-finished = La prueba ha terminado
test-finished-text = El resultado está en su terminal. Puede cerrar esta página.

## The mail that asks such a user to renew a profile.

reminder-how = Abra esta página en el dispositivo, inicie sesión con su cuenta de empresa y elija «Sustituir».
