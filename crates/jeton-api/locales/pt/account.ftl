### Portuguese (Brazil): the pages of users who sign in. Machine-translated from en/account.ftl.

## Before the sign-in.

welcome-title = Seus dispositivos de VPN
welcome-lead = Entre para configurar a VPN neste dispositivo ou gerenciar seus outros dispositivos.
welcome-button = Entrar com a conta da empresa
session-ended = Sua sessão terminou. Entre de novo para continuar.
not-revoked = O dispositivo NÃO foi revogado e ainda pode se conectar.
signed-out = Você saiu deste site. Em um computador compartilhado, saia também da conta da empresa.
not-signed-out = Você NÃO saiu. Abra a página dos seus dispositivos e saia por lá.
paste-instead = Ou cole um link que você recebeu
sign-in-at = Entre em { $address } pelo navegador para obter seu perfil de VPN. Este servidor não aceita senha.

## The list of devices.

signed-in-as = Você entrou como { $user }
sign-out = Sair
no-devices = Você ainda não tem dispositivos.
device-unnamed = Dispositivo sem nome
device-valid-until = Válido até { $date }
device-expired = Expirou em { $date }
device-needs-profile = Este dispositivo precisa de um novo perfil. Abra esta página nele e escolha “Substituir”.
device-needs-room = Este dispositivo precisa de um novo perfil. Revogue antes outro dispositivo ou fale com o seu administrador.
device-due = Este perfil expira { $relative }.
device-never-connected = Este dispositivo nunca se conectou. Se o perfil dele não chegou, escolha “Substituir”.
device-from-administrator = Só seu administrador pode revogar este dispositivo.
device-name = Nome do dispositivo
device-name-example = Por exemplo: notebook do trabalho
device-rename = Renomear
device-save = Salvar o nome
device-renamed = O dispositivo foi renomeado.
device-replace = Substituir
device-replace-text = Você recebe um novo perfil, para o mesmo dispositivo ou para outro.
device-replace-revokes = O perfil antigo é revogado quando você importa ou baixa o novo.
device-replace-button = Obter o novo perfil
device-revoke = Revogar
device-revoke-text = Revogue um dispositivo perdido ou que não é mais usado. Não é possível desfazer.
device-revoke-button = Revogar este dispositivo
device-revoked = O dispositivo foi revogado. Em caso de perda ou roubo, avise também seu administrador.
device-unchecked = A revogação foi registrada, mas este servidor não conseguiu verificar se o dispositivo está bloqueado. Se ele foi perdido ou roubado, avise seu administrador.
device-still-connects = O dispositivo AINDA pode se conectar: a revogação foi registrada, mas não está em vigor. Avise seu administrador agora.
device-older-profile = Este perfil mais antigo ainda pode se conectar. Ele pode estar no mesmo dispositivo ou em outro. Se também foi perdido, revogue-o abaixo ou avise o seu administrador.
device-older-certificate = Este perfil mais antigo ainda pode se conectar. Ele pode estar no mesmo dispositivo ou em outro. Se também foi perdido, avise o seu administrador, que pode revogá-lo.
device-old-profile = Perfil antigo
device-replaced = Este perfil foi substituído por { $device }. Ele continua funcionando até expirar ou ser revogado.
device-old-revoked = O perfil antigo foi revogado.
device-successor-works = O novo perfil { $device } continua funcionando. Se o dispositivo foi perdido, revogue também esse perfil.
device-link-works = Você ainda tem um link que funciona. Em caso de perda ou roubo do dispositivo, alguém pode encontrar esse link no seu e-mail, então peça ao seu administrador para revogá-lo.
add-title = Adicionar um dispositivo
add-count = Dispositivos em uso: { $used } de { $limit }.
over-limit = Dispositivos em uso: { $used }. O limite é { $limit }, então você não pode adicionar um dispositivo, mas pode substituir um.
add-button = Adicionar este dispositivo
limit-title = Você atingiu seu limite de dispositivos
limit-text = Para configurar outro dispositivo, substitua ou revogue um dos seus.
limit-replaced-text = Para liberar espaço, revogue o perfil antigo { $device }, que foi substituído.
limit-link-text = Primeiro substitua ou revogue um dos seus dispositivos.
replaces-device = Este link substitui o dispositivo { $device }.
account-used-text = O perfil já foi baixado. Se ele não chegou, abra os seus dispositivos e escolha “Substituir”. Se não foi você quem baixou, revogue o dispositivo lá.
account-new-link = Você pode obter um novo link na página dos seus dispositivos.
my-devices = Mostrar meus dispositivos

## Refusals: a title, and its text.

sign-in-unavailable = Não é possível entrar agora
sign-in-unavailable-text = Tente de novo em instantes. Se persistir, avise seu administrador.
sign-in-failed = Não foi possível entrar
sign-in-lost-text = O login demorou demais, começou em outro navegador, ou este navegador recusa cookies. Comece de novo.
sign-in-denied-text = O login foi cancelado, ou o serviço de login da sua empresa o recusou. Se você precisa da VPN, fale com seu administrador.
sign-in-invalid-text = Este servidor não pôde aceitar a resposta do serviço de login da sua empresa. Se acontecer de novo, avise seu administrador.
no-access = Você não tem acesso à VPN
not-admitted-text = Sua conta não está autorizada a usar a VPN. Peça acesso ao seu administrador.
too-many-groups-text = Sua conta está em tantos grupos que o serviço de login não os listou. Avise seu administrador.
blocked-text = Seu acesso está bloqueado. Fale com seu administrador.
access-ended-text = Seu último dia de acesso já passou. Fale com seu administrador.
needs-approval = Seu administrador precisa confirmar sua conta
name-taken-text = O nome { $user }, ou um muito parecido, já está em uso nesta VPN.
name-unusable-text = Sua conta não tem um nome que esta VPN possa usar.
name-unverified-text = O endereço de e-mail da sua conta não foi verificado.
names-unknown-text = No momento, este servidor não pode verificar se seu nome já está em uso.
send-code = Envie este código ao seu administrador e depois entre de novo:
refused-account = Conta: { $user }
other-account = Entrar com outra conta
change-refused = Nada foi alterado
other-site-text = A solicitação não veio da sua própria página de dispositivos, ou essa página está desatualizada.
no-device-text = Você não tem esse dispositivo. Talvez ele já tenha sido revogado.
bad-label-text = O nome de um dispositivo deve ter uma linha de no máximo { $limit } caracteres.
no-new-profile-text = Este servidor não pode fornecer um perfil no momento. Fale com seu administrador.
change-unknown = O servidor não terminou a tempo
change-unknown-text = Confira seus dispositivos para ver se a alteração foi feita.
test-finished = O teste terminou
test-finished-text = O resultado está no seu terminal. Você pode fechar esta página.

## The mail that asks such a user to renew a profile.

reminder-how = Abra esta página no dispositivo, entre com a conta da empresa e escolha “Substituir”.
