### Spanish: the pages and the sheet. Machine-translated from en/pages.ftl.

## Dates. $time is 13:00, and $zone is CET.

date = { $day } de { $month } de { $year }, { $time } { $zone }
month =
    { $number ->
        [1] enero
        [2] febrero
        [3] marzo
        [4] abril
        [5] mayo
        [6] junio
        [7] julio
        [8] agosto
        [9] septiembre
        [10] octubre
        [11] noviembre
       *[12] diciembre
    }
in-span = dentro de { $span }
span-ago = hace { $span }
under-a-minute = menos de un minuto
two-units = { $large } y { $small }
days =
    { $count ->
        [one] { $count } día
       *[other] { $count } días
    }
hours =
    { $count ->
        [one] { $count } hora
       *[other] { $count } horas
    }
minutes =
    { $count ->
        [one] { $count } minuto
       *[other] { $count } minutos
    }
seconds =
    { $count ->
        [one] { $count } segundo
       *[other] { $count } segundos
    }

## On all pages.

contact = ¿Tiene preguntas? Contacto: { $contact }
dont-share = Cualquiera que tenga este enlace puede usarlo. No lo comparta.
nothing-used = No se ha gastado ningún uso.

## The page of a link.

share-title = Perfil de VPN de { $user }
share-lead = OpenVPN usa este archivo para conectarle a su red.
in-app = <b>Abra primero esta página en su navegador</b>, como Chrome o Safari: busque «Abrir en el navegador» en el menú. Puede que esta aplicación no guarde el archivo, y el enlace quedaría agotado.
sign-in = Acceso
kind-user-locked = Perfil vinculado al usuario
kind-autologin = Perfil de acceso automático
kind-server-locked = Perfil vinculado al servidor
asks-password = Con su contraseña
asks-nothing = Sin contraseña
asks-passphrase = Con la frase de contraseña de su clave
asks-name = Nombre y contraseña
about-password = Es solo para este usuario y pide la contraseña al conectar.
about-nothing = Es solo para este usuario y conecta sin contraseña, así que no lo comparta.
about-passphrase = Es solo para este usuario y pide la frase de contraseña de su clave al conectar.
about-name = Sirve para todos los usuarios de este servidor y pide el nombre y la contraseña al conectar.
uses-left = Usos restantes
uses-unit =
    { $count ->
        [one] importación o descarga
       *[other] importaciones o descargas
    }
unlimited = Ilimitados
until-it-expires = hasta que caduque
expires = El enlace caduca
profile-valid-until = Una vez importado, el perfil es válido hasta el { $date }.
works-from = Funciona desde
this-network-only = solo esta red
needs = Requiere
others-reject = los demás rechazan el archivo
or = o
on-windows = en Windows
except-on-windows = excepto en Windows
share-install = Instale { $app } si aún no lo tiene.
share-add = Añada su perfil:
share-connect = Active la VPN en la aplicación.
import = Importar en OpenVPN Connect
download = Descargar el archivo
spends-last = Importar o descargar agota el enlace. Ver esta página, no.
spends-one = Cada importación o descarga gasta un uso. Ver esta página, no.
spends-nothing = Ver esta página no gasta nada.
rejected-option = Las aplicaciones de VPN actuales rechazan este perfil porque contiene una opción que no admiten. Avise a su administrador antes de descargarlo.
needs-tap = Esta VPN usa TAP, que no funciona en teléfonos, tabletas ni OpenVPN Connect. Abra este enlace en un equipo con OpenVPN 2.
no-network-manager = En Linux, la configuración de red (NetworkManager) no puede importar este archivo. Use { $command }
from-url = ¿Su aplicación de VPN pide una URL?
from-url-how = Pegue esta dirección en «Importar desde URL». No la envíe a nadie: abrirla gasta un uso.
from-url-name = OpenVPN GUI también pide un nombre de usuario: escriba cualquier nombre.
scan-title = Para su teléfono
scan-code = Código QR que importa este perfil en OpenVPN Connect
scan-how = Escanee este código con la cámara de un dispositivo que tenga OpenVPN Connect instalado.
page-in-client = Este enlace es una página web, no el perfil. Ábralo en un navegador: la página tiene el archivo y la dirección para importar desde URL.

## The page after the button.

download-title = Su perfil de VPN
download-heading = Su perfil se está descargando
download-lead = Es un archivo cuyo nombre termina en { $ending }. A continuación:
android-install = Instale <a>OpenVPN Connect</a> desde Google Play.
android-open = Abra el archivo desde sus descargas. Si no ocurre nada, abra OpenVPN Connect y elija <b>Upload File</b>.
chromebook-open = Abra la aplicación, elija <b>Upload File</b> y seleccione el archivo en sus descargas.
phone-add = Toque <b>Add</b> y luego el interruptor junto al perfil.
ios-install = Instale <a>OpenVPN Connect</a> desde el App Store.
ios-open = Abra el archivo en <b>Archivos</b>, toque el botón de compartir y elija <b>OpenVPN</b>.
windows-install = Instale <a>OpenVPN Connect</a> o el cliente OpenVPN.
windows-open = Haga doble clic en el archivo para importarlo. Con el cliente OpenVPN, haga clic derecho en su icono junto al reloj y elija <b>Importar</b>.
desktop-connect = Elija <b>Conectar</b> (Connect).
macos-install = Instale <a>OpenVPN Connect</a> o { $app }.
macos-open = Haga doble clic en el archivo para importarlo. En un iPad, ábralo en <b>Archivos</b>, toque el botón de compartir y elija <b>OpenVPN</b>.
linux-settings = Abra la configuración de red y añada una VPN <b>desde un archivo</b>.
linux-command = Si rechaza el archivo, o sin escritorio: { $command }
other-install = Instale <a>OpenVPN Connect</a> en el dispositivo que se va a conectar.
other-open = Abra el archivo con esa aplicación.
download-again = Si la descarga no empezó o se interrumpió, <a>descárguelo de nuevo</a>.
download-begun = Ha iniciado esta descarga hace un momento. Si el archivo no ha llegado, descárguelo de nuevo.
free-repeat = Si repite esta descarga, recibe el mismo perfil y no gasta otro uso. Esta posibilidad termina { $relative }.
download-once-more = Descargar el archivo de nuevo
download-for-another = Descargar para otro dispositivo
has-private-key = El archivo contiene su clave privada. No lo comparta.

## The page where a link is pasted.

paste-title = Importe su perfil de VPN
paste-heading = Pegue el enlace que ha recibido
paste-lead = Su perfil de VPN llega mediante un enlace que le envía su administrador.
paste-wrong = Esto no es un enlace de ese tipo. Cópielo entero e inténtelo de nuevo.
paste-label = Enlace
paste-continue = Continuar

## The pages of refusals: a title, and its text.

try-again = Reintentar
valid-on = Será válido el { $date }, { $relative }.
expired-on = Caducó el { $date }, { $relative }.
not-found = Enlace no encontrado
not-found-text = Puede que se haya perdido parte del enlace al copiarlo. Ábralo de nuevo desde el mensaje recibido o pida uno nuevo a su administrador.
open-itself = Abra el enlace directamente
open-itself-text = Otro sitio web inició esta solicitud, por lo que se rechazó. Si quiere el perfil, abra el enlace desde el mensaje recibido.
whole-file = Descargue el archivo completo
whole-file-text = El perfil no se entrega por partes. Elimine el archivo incompleto y descárguelo de nuevo.
too-many = Demasiadas solicitudes
too-many-text =
    { $count ->
        [one] Han llegado demasiadas solicitudes de su red. Espere { $count } segundo e inténtelo de nuevo.
       *[other] Han llegado demasiadas solicitudes de su red. Espere { $count } segundos e inténtelo de nuevo.
    }
bad-proxy = Servidor mal configurado
bad-proxy-text = O bien un proxy no transmitió su dirección, o bien este servidor confunde su dispositivo con un proxy. Avise a su administrador.
unreadable-address-text = El proxy transmitió su dirección en un formato que este servidor no puede leer. Avise a su administrador.
taken-for-proxy-text = Este servidor confunde su dirección con la de uno de sus propios proxies. Avise a su administrador.
bad-request = Solicitud rechazada
bad-request-text = Este servidor no puede responder a esa solicitud. Abra el enlace desde el mensaje recibido.
incomplete = Solicitud incompleta
incomplete-text = La conexión era demasiado lenta o se perdió.
no-page = Página no encontrada
no-page-text = Esta página no existe. Abra el enlace desde el mensaje recibido.
not-yet = Este enlace aún no es válido
not-yet-text = Vuelva a abrirlo entonces.
expired = Este enlace ha caducado
ask-for-new = Pida uno nuevo a su administrador.
later = Inténtelo más tarde
later-text = Puede que el reloj de este servidor esté mal, así que no sabe si el enlace es válido ahora. Si persiste, avise a su administrador.
network = No válido desde su red
network-text = Este enlace solo funciona desde ciertas redes, como la de su oficina. Ábralo allí o consulte a su administrador.
revoked = Este enlace fue revocado
invalid = Este enlace ya no es válido
before-ledger-text = Se emitió antes de que este servidor empezara a contar los usos. Pida uno nuevo a su administrador.
not-permitted = No permitido
not-permitted-text = Este enlace es para un perfil que conecta sin contraseña (acceso automático), que su usuario no puede tener. Consulte a su administrador.
no-profile = Perfil no disponible
no-profile-text = El enlace es válido, pero su perfil no está disponible ahora. Consulte a su administrador.
profile-revoked = El perfil de este enlace fue revocado
used-up = Este enlace está agotado
used-up-text = El perfil ya se descargó tantas veces como permite el enlace. Pida un enlace nuevo a su administrador. Si no lo descargó usted, dígaselo.
expired-used-text = El perfil se descargó antes de que caducara el enlace. Si no lo descargó usted, avise a su administrador.
revoked-used-text = El perfil se descargó antes de que se revocara el enlace. Si no lo descargó usted, avise a su administrador.
file-still-works = Si ya descargó el archivo, sigue funcionando. No necesita volver a usar el enlace.
file-import = Si ya descargó el archivo, puede importarlo así.
not-repeatable = Esta descarga no se puede repetir
not-repeatable-text = El enlace se puede volver a usar. Continúe para descargar el perfil otra vez.
repeat-ended = La posibilidad de repetir la descarga ha terminado.
repeat-revoked = El dispositivo de esta descarga está revocado.
shortly = Inténtelo de nuevo en breve
shortly-text = El servidor no puede entregar perfiles en este momento.
unfinished-text = El servidor no pudo terminar a tiempo.

## The sheet.

sheet-title = VPN de { $user }
sheet-install = Instale <b>OpenVPN Connect</b> en su dispositivo.
sheet-scan = Escanee el código con la cámara del dispositivo.
sheet-step-password = Conéctese con su contraseña.
sheet-step-none = Conéctese. No hace falta contraseña, así que proteja el dispositivo.
sheet-step-connect = Conéctese.
sheet-step-name = Conéctese con su nombre de usuario y su contraseña.
valid-for = Válido para
uses =
    { $count ->
        [one] una importación o descarga
       *[other] { $count } importaciones o descargas
    }
any-uses = cualquier número de importaciones
sheet-code = Código QR que importa el perfil de { $user }
sheet-type = ¿Sin cámara? Como último recurso, escriba esto en el navegador del dispositivo:
sheet-batch = lote { $batch }
